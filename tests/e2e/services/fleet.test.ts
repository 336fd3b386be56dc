/** Tests the load that an agent puts on a cluster: its requests, its connections, and which member they go to. */
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { request } from 'node:http'
import { createServer } from 'node:https'
import { join } from 'node:path'
import { createSecureContext } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import { SimulatedAgent } from '../../../bench/fleet/agent.ts'
import { MusterClient } from '../../../src/entry/client.ts'
import { startMuster } from '../../support/agent-process.ts'
import { TestAuthority } from '../../support/certificates.ts'
import { startCluster } from '../../support/cluster.ts'
import { eventually } from '../../support/eventually.ts'
import { scratchDir } from '../../support/scratch.ts'

const TOKEN = `muster_${'0'.repeat(48)}`

function connect(options) {
  const client = new MusterClient(options)
  onTestFinished(() => client.close())
  return client
}

/** Stands in front of a member, and notes what passes. */
async function startFront({ urls }) {
  const { certFile, keyFile, trustedCaFile } = await new TestAuthority().writeSide(await scratchDir())
  const [seen, sockets] = [[], new Set()]
  const server = createServer(
    { cert: readFileSync(certFile), key: readFileSync(keyFile), keepAliveTimeout: 0 },
    (from, to) => {
      const { method, url, headers, rawHeaders } = from
      const shape = url.replace(/(service-|waitIndex=)\d+/g, '$1')
      seen.push(`${method} ${shape} ${rawHeaders.filter((_, at) => at % 2 === 0)}`)
      const asked = request(urls[0] + url, { method, headers }, (answer) =>
        answer.pipe(to.writeHead(answer.statusCode, answer.headers)),
      )
      from.pipe(asked.on('error', () => to.destroy()))
      to.on('close', () => asked.destroy())
    },
  )
  server.on('connection', (socket) => sockets.add(socket.on('close', () => sockets.delete(socket))))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  const renewals = (count) => {
    const from = seen.length
    return eventually(
      'renewals',
      () => seen.slice(from).filter((line) => line.includes('/renew')).length >= count && seen.slice(from),
      90_000,
    )
  }
  return { url: `https://127.0.0.1:${server.address().port}`, caFile: trustedCaFile, seen, sockets, renewals }
}

async function startAgent({ folder }, { url, caFile }, count, more = []) {
  const services = Array.from({ length: count }, (_, at) => ({
    name: `service-${at % 10}`,
    id: `i${at}`,
    host: '10.0.0.5',
    port: 1000 + at,
  }))
  const [file, tokenFile] = [join(folder, 'services.json'), join(folder, 'token')]
  await Promise.all([writeFile(file, JSON.stringify({ services })), writeFile(tokenFile, TOKEN)])
  return startMuster(
    folder,
    [url],
    ['--ca-file', caFile, '--token-file', tokenFile, 'register', '--file', file, ...more],
  )
}

test('an agent with 200 instances holds two connections, and renews them all with one request and one log entry', async () => {
  const cluster = await startCluster({ members: 1 })
  const front = await startFront(cluster)
  await startAgent(cluster, front, 200, ['--ttl', '6', '--resync', '1'])
  const client = connect({ endpoints: cluster.urls })
  const listed = async () =>
    (await client.get('/services', { recursive: true })).node.nodes.flatMap(({ nodes }) => nodes)
  await eventually('all instances', async () => (await listed()).length === 200)
  await front.renewals(2)
  const lines = await front.renewals(3)
  expect(lines.filter((line) => !line.startsWith('POST /muster/v1/renew '))).toEqual([])
  expect(front.sockets.size).toBe(2)
  expect(new Set((await listed()).map(({ modifiedIndex }) => modifiedIndex)).size).toBe(1)
})

test("the benchmark's simulated agent sends the same requests as the real agent", async () => {
  const cluster = await startCluster({ members: 1 })
  const real = await startFront(cluster)
  await startAgent(cluster, real, 10)
  await real.renewals(1)
  const simulated = await startFront(cluster)
  const trust = createSecureContext({ ca: readFileSync(simulated.caFile) })
  const agent = new SimulatedAgent(0, TOKEN, trust, { endpoints: [simulated.url], instances: 1000 })
  onTestFinished(() => agent.close())
  await agent.start()
  await simulated.renewals(1)
  const steady = await Promise.all(
    [real, simulated].map(async ({ renewals }) => [...new Set(await renewals(2))].sort()),
  )
  expect(steady[0]).toHaveLength(1)
  expect(steady[1]).toEqual(steady[0])
  const registrationOf = ({ seen }) =>
    seen
      .filter((line) => line.includes('/v2/keys/'))
      .map((line) =>
        line
          .replace(/\/(i\d|machine-[^?]*)\?/, '/ID?')
          .split(/[ ?&]/)
          .sort()
          .join(' '),
      )
  // A real agent that is slow to start reads a drain twice.
  expect(new Set(registrationOf(simulated))).toEqual(new Set(registrationOf(real)))
  expect(registrationOf(simulated)).toHaveLength(40)
  const streamOf = ({ seen }) => seen.findLast((line) => line.includes('/events'))
  expect(streamOf(simulated)).toBe(streamOf(real))
}, 180_000)

test('clients with `lean: true` move their requests and streams back to their original member after a rolling restart', async () => {
  const cluster = await startCluster()
  await connect({ endpoints: cluster.urls }).set('/k', 'v', { ttl: 600 })
  const clients = Array.from({ length: 30 }, () => {
    const at = {}
    const request = ({ target, endpoint, status }) => {
      if (status === 200) at[target.split('?')[0]] = endpoint
    }
    const client = connect({ endpoints: cluster.urls, lean: true, syncMs: 300, hooks: { request } })
    void Array.fromAsync(client.watch('/k', { pollMs: 600 }))
    return async () => {
      await client.renew(['/k'], { ttl: 600 })
      return `${at['/muster/v1/renew']} ${at['/muster/v1/events']}`
    }
  })
  const places = () => Promise.all(clients.map((place) => place()))
  const before = await eventually('streams', async () => {
    const all = await places()
    return all.every((place) => new Set(place.split(' ')).size === 1) && all
  })
  expect(new Set(before).size).toBeGreaterThan(1)
  for (const member of cluster.members) {
    await member.terminate()
    expect((await places()).filter((place) => place.startsWith(`${member.url} `))).toEqual([])
    await member.start()
  }
  await eventually('all are back', async () => expect(await places()).toEqual(before) ?? true, 90_000)
})

test('an acknowledged renewal survives a leader crash and a restart of all members', async () => {
  const cluster = await startCluster()
  const client = connect({ endpoints: cluster.urls })
  await client.set('/k', 'v', { ttl: 3 })
  const leader = await cluster.leader()
  const { index } = await client.renew(['/k'], { ttl: 600, endpoint: leader.url })
  await leader.kill()
  const isRenewed = async () => {
    const { node } = await eventually('a read', () => client.get('/k', { quorum: true }))
    expect([node.modifiedIndex, node.ttl > 300]).toEqual([index, true])
  }
  await isRenewed()
  await Promise.all(cluster.running.map((member) => member.terminate()))
  await cluster.start()
  await isRenewed()
})
