/**
 * `node bench/large-values.ts`: measures how clients that write large values affect other clients.
 *
 * Some clients write large values to all three members as fast as the members respond, while other clients write small values. The script
 * prints the number of elections, the latency and failures of small and large writes, and each member's longest event loop stall. It is not
 * part of the main benchmark table, because it checks for starvation, not throughput.
 */
import process from 'node:process'
import { parseArgs } from 'node:util'
import { Client } from 'undici'
import { BenchCluster, type BenchMember } from './cluster.ts'
import { CHECKOUT_ROOT, type Contender, resolveContender } from './contenders.ts'
import { cpuMicros } from './cpu.ts'
import { INSPECTOR_ARGS, Inspector } from './inspector.ts'
import { runLoad } from './load.ts'
import { type CpuProfile, renderProfile } from './profile-table.ts'
import { FORM_HEADERS, formOf, getText, REQUEST_MS_MAX } from './requests.ts'
import { percentile } from './statistics.ts'
import { Workspace } from './workspace.ts'

/** The number of clients that write small values (spread over the members), and the pause after each of their writes. */
const SMALL_CLIENTS = 3
const PAUSE_MS = 10

const { values } = parseArgs({
  options: {
    clients: { type: 'string', default: '50' },
    bytes: { type: 'string', default: '5000000' },
    seconds: { type: 'string', default: '18' },
    subject: { type: 'string', default: 'muster' },
    /** `all`, or `leader`. */
    to: { type: 'string', default: 'all' },
    query: { type: 'string', default: '' },
    /** The election timeout in milliseconds. On a busy machine, raise it in proportion to the slowdown. */
    election: { type: 'string', default: '1000' },
    /** Prints the members' logs. */
    log: { type: 'boolean', default: false },
    /** Profiles the main thread of this member during the run: `leader` or `follower`. */
    profile: { type: 'string' },
  },
})
const seconds = Number(values.seconds)
const workspace = new Workspace()
const nodeArgs = values.profile === undefined ? [] : INSPECTOR_ARGS
const contender = resolveContender(values.subject)
const timeouts = [`--election-timeout=${values.election}`, `--heartbeat-interval=${Number(values.election) / 10}`]
const command: Contender['command'] = (options, args) => {
  const base = contender.command(options, args)
  return { ...base, args: [...base.args, ...timeouts] }
}
const cluster = await BenchCluster.start({ ...contender, command }, workspace, nodeArgs)
const { members } = cluster
const leader = await cluster.leader()

await Promise.all(members.map((member) => longestStall(member)))
const termBefore = await termOf(leader)
const cpuBefore = cpuMicros(cluster.pids)
const profiled = values.profile === 'follower' ? members.find((member) => member !== leader) : leader
const inspector = values.profile === undefined ? undefined : await startProfile(profiled ?? leader)
const smallWrites: { readonly ms: number; readonly failed: boolean }[] = []
const end = performance.now() + seconds * 1000
const targets = values.to === 'leader' ? [leader] : members
const clientsPerTarget = Math.floor(Number(values.clients) / targets.length)
const remainder = Number(values.clients) - clientsPerTarget * targets.length
const largeResults = await Promise.all([
  ...targets.map((member, at) => writeLarge(member, clientsPerTarget + (at < remainder ? 1 : 0))),
  ...Array.from({ length: SMALL_CLIENTS }, (_, at) => writeSmall(members[at % members.length] ?? leader, at)),
])
const cpuSeconds = (cpuMicros(cluster.pids) - cpuBefore) / 1e6
if (inspector !== undefined) {
  const { profile } = (await inspector.call('Profiler.stop')) as { readonly profile: CpuProfile }
  inspector.close()
  console.log(renderProfile(profile, CHECKOUT_ROOT, 45))
}
const stalls = await Promise.all(members.map((member) => longestStall(member)))
const times = smallWrites.map(({ ms }) => ms).sort((a, b) => a - b)
const results = largeResults.filter((result) => result !== undefined)
const written = results.reduce((sum, { operations, errors }) => sum + operations - errors, 0)
const formatInteger = (number: number): string => number.toFixed(0)
console.log(`elections ${(await termOf(await cluster.leader())) - termBefore}`)
console.log(
  `small writes ${times.length}, failed ${smallWrites.filter(({ failed }) => failed).length}, ms: median ${percentile(times, 50).toFixed(1)}, ` +
    `p90 ${formatInteger(percentile(times, 90))}, p99 ${formatInteger(percentile(times, 99))}, longest ${formatInteger(times.at(-1) ?? 0)}`,
)
console.log(
  `large writes ${written} (${formatInteger((written * Number(values.bytes)) / seconds / 1e6)} MB/s), ` +
    `failed ${results.reduce((sum, { errors }) => sum + errors, 0)}, median ms ${results.map(({ p50Ms }) => formatInteger(p50Ms)).join(' ')}`,
)
console.log(`longest stall of each loop ms ${stalls.map(formatInteger).join(' ')}`)
console.log(
  `CPU of the members ${cpuSeconds.toFixed(1)} s, ${formatInteger((cpuSeconds * 1000) / Math.max(1, written))} ms a large write`,
)
if (values.log) for (const member of members) console.log(`${member.options.name}:\n${member.errorOutput()}`)
await cluster.stop()
process.exit(0)

async function writeLarge(member: BenchMember, connections: number) {
  if (connections === 0) return undefined
  const { query, bytes } = values
  const keys = { keys: 100, layout: 'flat', valueBytes: Number(bytes), query } as const
  return runLoad(workspace, { url: member.clientUrl, method: 'PUT', connections, seconds, ...keys })
}

async function writeSmall(member: BenchMember, at: number): Promise<undefined> {
  const client = new Client(member.clientUrl, { headersTimeout: REQUEST_MS_MAX, bodyTimeout: REQUEST_MS_MAX })
  while (performance.now() < end) {
    const startMs = performance.now()
    const failed = await client
      .request({ method: 'PUT', path: `/v2/keys/small/${at}`, headers: FORM_HEADERS, body: formOf('small') })
      .then(async ({ body, statusCode }) => {
        await body.dump()
        return statusCode >= 400
      })
      .catch(() => true)
    smallWrites.push({ ms: performance.now() - startMs, failed })
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS))
  }
  await client.close()
}

/** The longest event loop stall since the previous scrape, in milliseconds. 0 if the member does not export the metric. */
async function longestStall(member: BenchMember): Promise<number> {
  const { text: metrics } = await getText(`${member.clientUrl}/metrics`)
  return Number(/^nodejs_eventloop_lag_max_seconds (\S+)$/m.exec(metrics)?.[1] ?? 0) * 1000
}

/** The Raft term, taken from the response header of a read. */
async function termOf(member: BenchMember): Promise<number> {
  const response = await fetch(`${member.clientUrl}/v2/keys/bench-ready`)
  await response.arrayBuffer()
  return Number(response.headers.get('x-raft-term'))
}

async function startProfile(member: BenchMember): Promise<Inspector> {
  const connection = await Inspector.attach(member)
  await connection.call('Profiler.enable')
  await connection.call('Profiler.start')
  return connection
}
