/**
 * `node bench/clients/record.ts`: runs real clients against a member behind a relay, and stores what they sent in `recorded.json`.
 *
 * Each request is recorded as a guest and with a login, without TLS. Needs a build, strace, curl, python3-etcd, etcdctl, a JDK and traefik.
 */
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePort } from '../../tests/support/free-port.ts'
import { Cluster } from '../cluster.ts'
import { contender, withFlags } from '../contenders.ts'
import { enable, tokenOf } from '../rows/tokens.ts'
import { untilExit, Workspace } from '../workspace.ts'
import { KEY, programs, VALUE, versionOf } from './programs.ts'
import { basicOf, type Kind, type Login, RECORDED_FILE, type Recording } from './requests.ts'

const WRITES = 'write,writev,sendto,sendmsg'
/** Two writes of a client would often arrive in one read. So strace holds it for a moment after each. */
const PAUSING = ['-f', '--seccomp-bpf', '-o/dev/null', `--trace=${WRITES}`, `--inject=${WRITES}:delay_exit=20ms`]
const TRAEFIK_MS_MAX = 30_000
/** Traefik has asked everything once it has been silent for so long. */
const SILENT_MS = 1000
const KIND_BY_PATH: Readonly<Record<string, Kind>> = {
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
// etcdctl goes on to the address that the member advertises.
const advertising = withFlags(contender('muster'), [`--advertise-client-urls=${url}`])
const cluster = await Cluster.start(advertising, workspace, [], 1)
const memberPort = Number(new URL((await cluster.leader()).clientUrl).port)
/** The packets of each request that is not stored yet. */
const seen: string[][] = []
const recordings = new Map<string, Recording>()
await once(createServer(relay).listen(port, '127.0.0.1'), 'listening')
const root = await enable(cluster, ['shop'], '/services/*')
const user: Login = { user: 'shop', token: await tokenOf(root, 'shop') }
const { index } = await root.set(KEY, VALUE)

for (const { client, version, kinds, command } of programs(workspace.folder('java'))) {
  for (const kind of kinds) {
    for (const login of [undefined, user]) {
      const child = workspace.spawn('strace', [...PAUSING, ...command({ kind, url, login, index })], { output: 'drop' })
      await untilExit(child)
      if (child.exitCode !== 0 || seen.length === 0) throw new Error(`${client} failed at ${kind}`)
      store(client, version, kind)
    }
  }
}
for (const login of [undefined, user]) await recordTraefik(login)
writeFileSync(RECORDED_FILE, `${JSON.stringify([...recordings.values()], null, 2)}\n`)
process.exit(0)

function relay(near: Socket): void {
  const far = connect(memberPort, '127.0.0.1')
  let packets: string[] = []
  near.on('data', (chunk: Buffer) => {
    const text = chunk.toString('latin1')
    if (/^[A-Z]+ \//.test(text)) {
      packets = []
      seen.push(packets)
    }
    packets.push(text)
  })
  near.on('error', () => far.destroy()).pipe(far)
  far.on('error', () => near.destroy()).pipe(near)
}

async function recordTraefik(login: Login | undefined): Promise<void> {
  const catalog = [`endpoint.address=${host}`, 'watch', ...(login ? [`endpoint.token=${login.token}`] : [])]
  const flags = [
    `--entryPoints.web.address=127.0.0.1:${await freePort()}`,
    '--global.checkNewVersion=false',
    '--global.sendAnonymousUsage=false',
    ...catalog.map((flag) => `--providers.consulCatalog.${flag}`),
  ]
  const child = workspace.spawn('traefik', flags, { output: 'drop' })
  const deadlineMs = Date.now() + TRAEFIK_MS_MAX
  for (let count = 0; count === 0 || count < seen.length; await sleep(SILENT_MS)) {
    if (Date.now() > deadlineMs) throw new Error(`Traefik did not settle, after ${seen.length} requests`)
    count = seen.length
  }
  child.kill('SIGKILL')
  await untilExit(child)
  store('traefik', versionOf('traefik', 'version'))
}

/** @param asked What the client was told to do with a key. Other requests are known by their path. */
function store(client: string, version: string, asked?: Kind): void {
  for (const request of seen.splice(0).map(withPlaceholders)) {
    const kind = /^\/(v2\/keys|muster\/v1\/events)/.test(request.path) ? asked : KIND_BY_PATH[request.path]
    if (kind === undefined) throw new Error(`${client} asked for ${request.path}, which has no kind yet`)
    const name = [client, kind, request.hasLogin, request.path, request.query].join(' ')
    recordings.set(name, { client, version, kind, ...request })
  }
}

function withPlaceholders(sent: readonly string[]): Omit<Recording, 'client' | 'version' | 'kind'> {
  const [head = '', body = ''] = sent.join('').split('\r\n\r\n')
  const [, path = '', query = ''] = /^\S+ ([^? ]+)(\S*)/.exec(head) ?? []
  const packets = sent.map((packet) =>
    (body === '' ? packet : packet.replace(body, '{body}').replace(/(?<=^content-length: )\d+/im, '{length}'))
      .replace(path + query, '{target}')
      .replace(host, '{host}')
      .replace(user.token, '{token}')
      .replace(basicOf(user), '{basic}'),
  )
  return {
    hasLogin: /\{(token|basic)\}/.test(packets.join('')),
    path,
    query: query.replace(/(?<=index=)\d+/i, '{index}'),
    body: body.replace(/(?<=value=)[^&]*/, '{value}').replace(/(?<=ttl=)\d+/, '{ttl}'),
    packets,
  }
}
