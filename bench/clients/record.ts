/**
 * `node bench/clients/record.ts`: runs real clients against a member through a TCP relay, and stores their requests in `recorded.json`.
 *
 * Each request is recorded both unauthenticated and with a login, without TLS. Needs a build, strace, curl, python3-etcd, etcdctl, a JDK
 * and traefik.
 */
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePort } from '../../tests/support/free-port.ts'
import { BenchCluster } from '../cluster.ts'
import { resolveContender, withFlags } from '../contenders.ts'
import { createToken, enableAuth } from '../rows/tokens.ts'
import { Workspace, waitForExit } from '../workspace.ts'
import { clientPrograms, KEY, VALUE, versionOf } from './programs.ts'
import { type BenchLogin, encodeBasicAuth, RECORDED_FILE, type Recording, type RequestKind } from './requests.ts'

const WRITE_SYSCALLS = 'write,writev,sendto,sendmsg'
/** Makes strace pause the client after each write. Otherwise two writes would often arrive in one read. */
const STRACE_ARGS = [
  '-f',
  '--seccomp-bpf',
  '-o/dev/null',
  `--trace=${WRITE_SYSCALLS}`,
  `--inject=${WRITE_SYSCALLS}:delay_exit=20ms`,
]
const TRAEFIK_MS_MAX = 30_000
/** Traefik is assumed to have sent all its requests once it has sent none for this long. */
const QUIET_MS = 1000
const KIND_BY_PATH: Readonly<Record<string, RequestKind>> = {
  '/v2/members': 'members',
  '/v1/catalog/services': 'services',
  '/v1/catalog/service/web': 'service',
  '/v1/health/service/web': 'health',
  '/v1/health/state/any': 'checks',
}

const workspace = new Workspace()
const port = await freePort()
const host = `127.0.0.1:${port}`
const url = `http://${host}`
// The member must advertise the relay's address, because etcdctl switches to the advertised URL.
const contender = withFlags(resolveContender('muster'), [`--advertise-client-urls=${url}`])
const cluster = await BenchCluster.start(contender, workspace, [], 1)
const memberPort = Number(new URL((await cluster.leader()).clientUrl).port)
/** The packets of each captured request that has not been stored yet. */
const captured: string[][] = []
const recordings = new Map<string, Recording>()
await once(createServer(relay).listen(port, '127.0.0.1'), 'listening')
const root = await enableAuth(cluster, ['shop'], '/services/*')
const user: BenchLogin = { user: 'shop', token: await createToken(root, 'shop') }
const { index } = await root.set(KEY, VALUE)

for (const { client, version, kinds, command } of clientPrograms(workspace.createFolder('java'))) {
  for (const kind of kinds) {
    for (const login of [undefined, user]) {
      const child = workspace.spawn('strace', [...STRACE_ARGS, ...command({ kind, url, login, index })], {
        output: 'drop',
      })
      await waitForExit(child)
      if (child.exitCode !== 0 || captured.length === 0) throw new Error(`${client} failed at ${kind}`)
      storeRecordings(client, version, kind)
    }
  }
}
for (const login of [undefined, user]) await recordTraefik(login)
writeFileSync(RECORDED_FILE, `${JSON.stringify([...recordings.values()], null, 2)}\n`)
process.exit(0)

function relay(clientSocket: Socket): void {
  const memberSocket = connect(memberPort, '127.0.0.1')
  let packets: string[] = []
  clientSocket.on('data', (chunk: Buffer) => {
    const text = chunk.toString('latin1')
    if (/^[A-Z]+ \//.test(text)) {
      packets = []
      captured.push(packets)
    }
    packets.push(text)
  })
  clientSocket.on('error', () => memberSocket.destroy()).pipe(memberSocket)
  memberSocket.on('error', () => clientSocket.destroy()).pipe(clientSocket)
}

async function recordTraefik(login: BenchLogin | undefined): Promise<void> {
  const catalog = [`endpoint.address=${host}`, 'watch', ...(login ? [`endpoint.token=${login.token}`] : [])]
  const flags = [
    `--entryPoints.web.address=127.0.0.1:${await freePort()}`,
    '--global.checkNewVersion=false',
    '--global.sendAnonymousUsage=false',
    ...catalog.map((flag) => `--providers.consulCatalog.${flag}`),
  ]
  const child = workspace.spawn('traefik', flags, { output: 'drop' })
  const deadlineMs = Date.now() + TRAEFIK_MS_MAX
  for (let count = 0; count === 0 || count < captured.length; await sleep(QUIET_MS)) {
    if (Date.now() > deadlineMs) throw new Error(`Traefik did not settle, after ${captured.length} requests`)
    count = captured.length
  }
  child.kill('SIGKILL')
  await waitForExit(child)
  storeRecordings('traefik', versionOf('traefik', 'version'))
}

/** @param requestedKind The key operation that the client was run with. Other requests are identified by their path. */
function storeRecordings(client: string, version: string, requestedKind?: RequestKind): void {
  for (const request of captured.splice(0).map(withPlaceholders)) {
    const kind = /^\/(v2\/keys|muster\/v1\/events)/.test(request.path) ? requestedKind : KIND_BY_PATH[request.path]
    if (kind === undefined) throw new Error(`${client} asked for ${request.path}, which has no kind yet`)
    const name = [client, kind, request.hasLogin, request.path, request.query].join(' ')
    recordings.set(name, { client, version, kind, ...request })
  }
}

function withPlaceholders(sent: readonly string[]): Omit<Recording, 'client' | 'version' | 'kind'> {
  const [headers = '', body = ''] = sent.join('').split('\r\n\r\n')
  const [, path = '', query = ''] = /^\S+ ([^? ]+)(\S*)/.exec(headers) ?? []
  const packets = sent.map((packet) =>
    (body === '' ? packet : packet.replace(body, '{body}').replace(/(?<=^content-length: )\d+/im, '{length}'))
      .replace(path + query, '{target}')
      .replace(host, '{host}')
      .replace(user.token, '{token}')
      .replace(encodeBasicAuth(user), '{basic}'),
  )
  return {
    hasLogin: /\{(token|basic)\}/.test(packets.join('')),
    path,
    query: query.replace(/(?<=index=)\d+/i, '{index}'),
    body: body.replace(/(?<=value=)[^&]*/, '{value}').replace(/(?<=ttl=)\d+/, '{ttl}'),
    packets,
  }
}
