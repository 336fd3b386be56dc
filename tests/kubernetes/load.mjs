/**
 * Steady writes and reads through a Kubernetes Service, by a client that never retries. It runs in a pod: `node load.mjs URL [CONNECTION]`.
 *
 * The test asks it over HTTP, on the port 9000 of that pod:
 *
 * - `/report`: what has happened since the last report.
 * - `/lost`: the acknowledged writes that the store lacks.
 * - `/mark`, `/rewind`: remember this moment, and forget the writes after it. A restore drops those on purpose.
 */
import { readFileSync } from 'node:fs'
import http from 'node:http'
import https from 'node:https'
import { setTimeout as sleep } from 'node:timers/promises'

/** The pause between the requests of one connection. Idle connections are the ones that a stopping server closes under a request. */
const PAUSE_MS = 40
const TIMEOUT_MS = 10_000
const RUN_MS_MAX = 2 * 3600_000
const EXAMPLES_MAX = 5

const [url, connectionFile] = process.argv.slice(2)
const { ca, token } = connectionFile === undefined ? {} : JSON.parse(readFileSync(connectionFile, 'utf8'))
const { Agent, request } = url.startsWith('https:') ? https : http
const headers = {
  'content-type': 'application/x-www-form-urlencoded',
  ...(token && { authorization: `Bearer ${token}` }),
}

const acknowledged = []
const lastRequestByAgent = new Map()
let marked = 0
let written = 0
let report = { succeeded: 0, failed: 0, empty: 0, examples: [] }

function send(agent, method, path, body) {
  return new Promise((resolve, reject) => {
    request(
      `${url}/v2/keys${path}`,
      { agent, ca, method, headers, signal: AbortSignal.timeout(TIMEOUT_MS) },
      async (response) => {
        response
          .toArray()
          .then((chunks) => resolve({ status: response.statusCode, text: Buffer.concat(chunks).toString() }), reject)
      },
    )
      .on('error', reject)
      .end(body)
  })
}

async function write(agent) {
  const name = `${written++}`
  const answer = await send(agent, 'PUT', `/load/${name}`, `value=${name}`)
  if (answer.status === 201) acknowledged.push(name)
  return answer
}

async function read(agent) {
  const answer = await send(agent, 'GET', '/first')
  // A new, empty cluster knows neither the key nor the token.
  if (answer.status === 404 || answer.status === 401) report.empty += 1
  return answer
}

async function sendAndCount(operation, agent) {
  const { status, text } = await operation(agent).catch((error) => ({ text: error.message }))
  if (status < 300) report.succeeded += 1
  else if (report.failed++ < EXAMPLES_MAX)
    report.examples.push(`${new Date().toISOString()} ${operation.name}: ${status} ${text}`)
}

async function repeat(operation, keepAlive) {
  const agent = new Agent({ keepAlive })
  while (performance.now() < RUN_MS_MAX) {
    const counted = sendAndCount(operation, agent)
    lastRequestByAgent.set(agent, counted)
    await counted
    await sleep(keepAlive ? PAUSE_MS : 5 * PAUSE_MS)
  }
}

const CONTROLS = {
  '/report': async () => {
    // A request that hangs belongs to this report, and not to the next.
    await Promise.all(lastRequestByAgent.values())
    const past = report
    report = { succeeded: 0, failed: 0, empty: 0, examples: [] }
    return past
  },
  '/lost': async () => {
    const expected = [...acknowledged]
    const { text } = await send(undefined, 'GET', '/load?quorum=true')
    const stored = new Map(JSON.parse(text).node.nodes.map(({ key, value }) => [key, value]))
    const lost = expected.filter((name) => stored.get(`/load/${name}`) !== name)
    return { acknowledged: expected.length, lost: lost.length, examples: lost.slice(0, EXAMPLES_MAX) }
  },
  '/mark': () => {
    marked = acknowledged.length
    return marked
  },
  '/rewind': () => acknowledged.splice(marked).length,
}

await send(undefined, 'PUT', '/first', 'value=1')
http
  .createServer(async ({ url: path }, response) => {
    const result = await Promise.try(CONTROLS[path]).catch((error) => ({ error: error.message }))
    response.end(`${JSON.stringify(result)}\n`)
  })
  .listen(9000)
process.on('SIGTERM', () => process.exit())
await Promise.all([
  repeat(write, true),
  repeat(write, true),
  repeat(write, false),
  repeat(read, true),
  repeat(read, false),
])
process.exit()
