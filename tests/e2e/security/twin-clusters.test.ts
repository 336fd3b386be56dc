/**
 * Tests two clusters, production and staging, that share a cluster id, a CA and a root token. From the test's network, production's
 * advertised URLs lead to staging, and clients are given a published port of production. No command may send credentials or writes to
 * staging.
 */
import { once } from 'node:events'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { createServer, request as forward, type Server } from 'node:https'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest'
import { fullProgram } from '../../../bin/muster/main.ts'
import { hashToken, newToken } from '../../../src/auth/token-text.ts'
import { MusterClient } from '../../../src/client/client.ts'
import { formatConnectionFile } from '../../../src/client/transport/connection-file.ts'
import { TestAuthority } from '../../support/certificates.ts'
import { Child, NODE } from '../../support/child.ts'
import { MUSTER, MUSTERD } from '../../support/commands.ts'
import { confd } from '../../support/confdir.ts'
import { eventually } from '../../support/eventually.ts'
import { FakeEngine } from '../../support/fake-engine.ts'
import { freePort } from '../../support/free-port.ts'
import { makeScratchDir, scratchDir, startChild } from '../../support/scratch.ts'
import { TcpProxy } from '../../support/tcp-proxy.ts'

/** In this order each of them succeeds. */
const COMMANDS = [
  'set /config/web/db prod',
  'get /config/web/db',
  'ls /config',
  'mk /a 1',
  'update /a 2',
  'history /a',
  'watch /a --after-index 1',
  'rm /a',
  'purge /a',
  'mkdir /d',
  'updatedir /d --ttl 600',
  'rmdir /d',
  'setdir /d',
  'rm --recursive /d',
  'apply settings.json --prefix /config/shop',
  'set /config/shop/colour red',
  'revert /config/shop --yes',
  'rollout status',
  'register db --id db-1 --host 127.0.0.1 --port 5432 --permanent',
  'discover db',
  'undrain db db-1',
  'deregister db db-1',
  'member list',
  'status',
  'whoami',
  'role add readers',
  'user add ann:secret',
  'token add ann',
  'service add shop --out shop.json',
  'access apply access.yaml',
  'export',
  'export -o keys.jsonl',
  'import keys.jsonl',
  'snapshot save keys.snap',
  'backup --backup-dir backup',
  'healthcheck',
  'endpoint health',
]
/** These fail for a reason of their own, once the cluster has answered. */
const FAILING = {
  'auth enable': /already enabled/,
  'drain db db-1': /db-1/,
  'expire db db-1': /no such unconfirmed instance/,
  'cluster-health': /another cluster answers/,
  'init --adopt': /the members have TLS already/,
}
/** It ends with its parent, which a test kills. */
const FOREVER = [
  NODE,
  '-e',
  'const parent = process.ppid; setInterval(() => process.ppid === parent || process.exit(), 50)',
]
/** Each with what makes it talk to the cluster often. */
const AGENTS = {
  run: async () => ['web', '--host', '127.0.0.1', '--port', await freePort(), '--ttl-refresh', 1, '--', ...FOREVER],
  register: async () => ['api', '--host', '127.0.0.1', '--port', 80, '--ttl-refresh', 1],
  registrator: async () => ['-ip', '10.0.0.5', '-ttl', 30, '-ttl-refresh', 1, '--docker', await engineWithContainer()],
  render: async () => ['--confdir', await confd('/config/web', '{{getv "/db"}}'), '--watch'],
  env: async () => ['/config/web', '--', ...FOREVER],
  dns: async () => ['--listen', `127.0.0.1:${await freePort()}`],
  ambassador: async () => ['web', '--listen', `127.0.0.1:${await freePort()}`],
  watch: async () => ['/config', '--recursive', '--forever'],
  'exec-watch': async () => ['/config/tick', '--', 'echo', 'tock'],
  lock: async () => ['job', '--ttl', 9, '--', ...FOREVER],
  elect: async () => ['leader', 'me', '--ttl', 9],
  snapshot: async () => ['save', await scratchDir(), '--every', '1s'],
}
/** `console` never asks for the members. The others talk to no cluster. */
const WITHOUT_MEMBERS = ['console', 'agent', 'completion']
const REFUSED = /not using https:\S+: another cluster answers there/

type Started = Awaited<ReturnType<typeof startMember>>

const authority = new TestAuthority()
const token = newToken()
const credentials = { tls: { ca: authority.cert }, auth: { token }, syncMs: 0 }
const members = []
/** What has come to the URL that production advertises: method, target and login. */
const received = []
let folder: string
let tap: Server
let production: Started
let staging: Started
let peerUrl: string

async function startMember(name, listenPeerUrl, flags) {
  const port = await freePort()
  const { certFile, keyFile } = await authority.writeSide(folder)
  const member = new Child(NODE, [
    ...[MUSTERD, '--name', name, '--data-dir', join(folder, `${port}`), '--initial-root-token-hash', hashToken(token)],
    ...['--cert-file', certFile, '--key-file', keyFile, '--listen-client-urls', `https://127.0.0.1:${port}`],
    ...[
      '--advertise-client-urls',
      `https://${name === 'm1' ? '127.0.0.1' : 'localhost'}:${tap.address().port}`,
      '--listen-peer-urls',
      listenPeerUrl,
    ],
    ...flags,
  ])
  members.push(member)
  await member.untilOutput(/^musterd is ready/m)
  return { port, client: new MusterClient({ endpoints: [`https://127.0.0.1:${port}`], ...credentials }) }
}

beforeAll(async () => {
  folder = await makeScratchDir()
  await writeFile(join(folder, 'settings.json'), '{"colour":"blue"}')
  await writeFile(join(folder, 'access.yaml'), 'roles:\n  writers:\n    write: [/config/*]\n')
  tap = createServer(authority.issue(), (request, response) => {
    const { method, url: path, headers } = request
    received.push(`${method} ${path} ${headers.authorization ?? 'without a login'}`)
    const onward = forward({ host: '127.0.0.1', port: staging.port, ca: authority.cert, method, path, headers })
    onward.on('response', (answer) => answer.pipe(response.writeHead(answer.statusCode, answer.headers)))
    request.pipe(onward.on('error', () => response.destroy()))
  })
  await once(tap.listen(await freePort(), '127.0.0.1'), 'listening')
  const [first, second, unused] = await Promise.all([1, 2, 3].map(async () => `http://127.0.0.1:${await freePort()}`))
  peerUrl = first
  // A lone member dials nobody, so both can be founded with one peer URL, and get one id.
  const founding = ['--initial-advertise-peer-urls', first, '--initial-cluster', `m1=${first}`]
  production = await startMember('m1', first, founding)
  staging = await startMember('m1', unused, founding)
  await production.client.members.add([second])
  const { client } = await startMember('m2', second, [
    ...['--initial-advertise-peer-urls', second, '--initial-cluster', `m1=${first},m2=${second}`],
    ...['--initial-cluster-state', 'existing'],
  ])
  await client.set('/config/web/db', 'prod')
  await client.close()
  await staging.client.set('/config/web/db', 'staging')
})

afterEach(() => {
  expect(received.splice(0).filter((line) => line !== 'GET /v2/members without a login')).toEqual([])
})

afterAll(async () => {
  await Promise.all([production?.client.close(), staging?.client.close(), ...members.map((member) => member.end())])
  tap.close().closeAllConnections()
  await rm(folder, { recursive: true, force: true })
})

async function engineWithContainer() {
  const engine = await FakeEngine.start()
  onTestFinished(() => engine.stop())
  engine.run({ name: 'cache', ports: { '6379/tcp': 6379 } })
  return `unix://${engine.path}`
}

/** A published port of production, with a connection file that names it. */
async function publishedPort() {
  let target = production.port
  const deadPort = await freePort()
  const port = await new TcpProxy(() => target).listen()
  onTestFinished(() => port.close())
  const url = `https://127.0.0.1:${port.port}`
  const file = join(await scratchDir(), 'connection.json')
  await writeFile(file, formatConnectionFile({ endpoints: [url], ca: authority.cert, token }))
  /** As during a restart. Returns when its client has come back twice, so it has tried every other URL that it knows. */
  const outage = (hasGivenUp = () => false) => {
    const before = port.accepted
    target = deadPort
    port.cut()
    return eventually('attempts during the outage', () => port.accepted >= before + 2 || hasGivenUp())
  }
  return { url, file, outage }
}

async function muster(words) {
  const env = { MUSTER_CONNECTION: (await publishedPort()).file }
  const child = startChild(NODE, [MUSTER, '--timeout', '30s', '--total-timeout', '60s', ...words.split(' ')], {
    cwd: folder,
    env,
  })
  return { code: (await child.exited).code, output: child.stdout + child.stderr }
}

test('the production and staging clusters share a cluster id but have different incarnation ids', async () => {
  const [ours, theirs] = [await production.client.status(), await staging.client.status()]
  expect(ours.clusterId).toBe(theirs.clusterId)
  expect(ours.founding).not.toBe(theirs.founding)
})

test('the command lists in this test cover every CLI command', async () => {
  const listed = [...COMMANDS, ...Object.keys(FAILING), ...Object.keys(AGENTS), ...WITHOUT_MEMBERS]
  const all = (await fullProgram()).commands.map((command) => command.name())
  expect(new Set(listed.map((words) => words.split(' ')[0]))).toEqual(new Set(all))
})

test.for(COMMANDS)('muster %s succeeds and never uses another cluster with the same id', async (words) => {
  const { code, output } = await muster(words)
  expect(code, output).toBe(0)
  expect(output).not.toContain('staging')
})

test.for(Object.entries(FAILING))(
  'muster %s fails for its own reason and never uses another cluster with the same id',
  async ([words, reason]) => {
    expect((await muster(words)).output).toMatch(reason)
  },
)

test('muster get probes the other cluster with the same id only once, and prints why it does not use it', async () => {
  expect((await muster('get /config/web/db')).output).toMatch(REFUSED)
  expect(received).toHaveLength(1)
})

test.for(Object.keys(AGENTS))(
  'muster %s does not fail over to another cluster with the same id during an outage',
  async (name) => {
    const { file, outage } = await publishedPort()
    const env = { MUSTER_CONNECTION: file, MUSTER_RUNTIME_DIR: await scratchDir() }
    const agent = startChild(NODE, [MUSTER, name, ...(await AGENTS[name]()).map(String)], { env, group: true })
    // Agents try an advertised URL as soon as they learn of it. The two watches do so only in the outage.
    if (!name.endsWith('watch')) await agent.untilOutput(REFUSED)
    else
      await eventually('its first event', () =>
        production.client.set('/config/tick', 'tock').then(() => agent.stdout !== ''),
      )
    agent.mayFail()
    await outage(() => !agent.running)
    await agent.untilOutput(REFUSED)
  },
)

test.for([undefined, 10])(
  'the client library does not fail over to another cluster with the same id (syncMs: %s)',
  async (syncMs) => {
    const { url, outage } = await publishedPort()
    await using client = new MusterClient({ endpoints: [url], ...credentials, syncMs })
    const [, advertised] = await client.sync()
    const refused = { code: 'MUSTER_CLIENT_OTHER_CLUSTER', definite: true }
    await expect(client.set('/a', '1', { endpoint: advertised })).rejects.toMatchObject(refused)
    await Promise.all([outage(), expect(client.add('/a', '1')).rejects.toThrow()])
  },
)

async function startProxy(dataDir, ...flags) {
  const url = `http://127.0.0.1:${await freePort()}`
  const proxy = startChild(NODE, [
    MUSTERD,
    '--proxy',
    'on',
    '--data-dir',
    dataDir,
    '--listen-client-urls',
    url,
    ...flags,
  ])
  await proxy.untilOutput(/^musterd is ready/m)
  return { proxy, ask: (init) => fetch(`${url}/v2/keys/config/web/db`, init) }
}

test('a proxy with a connection file forwards only to its own cluster, and returns errors during an outage', async () => {
  const { file, outage } = await publishedPort()
  const { proxy, ask } = await startProxy(await scratchDir(), '--proxy-connection', file)
  expect((await (await ask()).json()).node.value).toBe('prod')
  const [, { status }] = await Promise.all([outage(), ask({ method: 'DELETE' })])
  expect(status).toBeGreaterThanOrEqual(502)
  await proxy.untilOutput(REFUSED)
})

test("a proxy returns 502 if the advertised URLs lead to another cluster, and saves its cluster's incarnation id", async () => {
  const dataDir = await scratchDir()
  const { trustedCaFile } = await authority.writeSide(await scratchDir())
  const { proxy, ask } = await startProxy(
    dataDir,
    '--initial-cluster',
    `m1=${peerUrl}`,
    '--trusted-ca-file',
    trustedCaFile,
  )
  expect((await ask({ method: 'DELETE', headers: { authorization: `Bearer ${token}` } })).status).toBe(502)
  await proxy.untilOutput(REFUSED)
  const { founding } = await production.client.status()
  await expect.poll(() => readFile(join(dataDir, 'proxy', 'cluster'), 'utf8')).toContain(founding)
})
