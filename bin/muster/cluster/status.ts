/**
 * `muster status`: how every member is, by its own account.
 *
 * Owns: whom to ask what, what counts as an alarm, exit status. Leaves to others: the table (status-table), and what needs
 * attention beyond the members (status-attention).
 *
 * Works in part against etcd, which tells less: no term without a key, no memory of a member that hides its metrics.
 */

import process from 'node:process'
import type { Command } from 'commander'
import type { ClientsJson } from '../../../src/api.ts'
import type { Status } from '../../../src/client/cluster/status.ts'
import { ClusterClient } from '../../../src/client/cluster-client.ts'
import { ApiError, ClientError } from '../../../src/client/errors.ts'
import { ShortWire } from '../../../src/client/transport/short-wire.ts'
import { type ConnectionFlags, connectionOf } from '../cli/connection.ts'
import { PublishedUrls } from '../cli/endpoints.ts'
import { failureText, say } from '../cli/exit.ts'
import { examples } from '../etcdctl/command.ts'
import { attentionIn, renderAttention } from './status-attention.ts'
import { renderClients } from './status-clients.ts'
import type { ClusterReport, MemberReport } from './status-report.ts'
import { splitAmong } from './status-split.ts'
import { NOT_ASKED, renderStatus } from './status-table.ts'

/** A follower that is behind by more is reported: what is under way between asking one member and the next is less. */
const LAG_MAX = 5_000
const TIMEOUT_MS_DEFAULT = 2_000

/** Exit statuses, as those of `muster cluster-health`. */
const EXIT = { healthy: 0, wrong: 1, noConnection: 2, unhealthy: 5 } as const

/** Nobody could be asked. */
const UNASKED: ReadonlySet<unknown> = new Set(['MUSTER_CLIENT_UNREACHABLE', 'MUSTER_CLIENT_TIMEOUT'])

interface StatusFlags extends ConnectionFlags {
  readonly json?: boolean
  readonly clients?: boolean
}

const HELP = `
LAG is how many Raft entries a member is behind the most advanced one. MEMORY is what its process uses, and DISK is the size
of its data. A learner has not caught up yet and does not vote.

"Needs attention" lists failing services, stopped rollouts and expiring tokens, as far as you may read them. The first line
and the exit status are about the members alone.

Exit status: 0 healthy; 5 unhealthy (the lines below the table say why); 2 no member answers; 1 any other error.
${examples('status', 'status --endpoints http://10.0.0.1:2379 --json', 'status >/dev/null || page-somebody')}`

/** Adds the command. */
export function addStatus(program: Command): void {
  const command = program
    .command('status')
    .description('show the members, the leader and what needs attention')
    .option('--json', 'print one line of JSON; the same as -o json')
    .option('--clients', 'also list the busiest clients of each member; for root and monitors')
    .addHelpText('after', HELP)
    .action(async () => {
      process.exitCode = await run(command.optsWithGlobals())
    })
}

async function run(flags: StatusFlags): Promise<number> {
  try {
    const options = {
      timeoutMs: TIMEOUT_MS_DEFAULT,
      ...(await connectionOf(flags)),
      syncMs: 0,
      retry: { attemptsMax: 3 },
    }
    await using client = new ClusterClient(options, (settings) => new ShortWire(settings))
    const report = await reportOn(client, flags.sync === false ? undefined : new PublishedUrls(client.endpoints))
    const attention = await attentionIn(client, report)
    const asJson = flags.json === true || flags.output === 'json'
    process.stdout.write(
      asJson
        ? `${JSON.stringify({ ...report, attention })}\n`
        : renderStatus(report) + renderAttention(report, attention) + renderClients(report, flags.clients === true),
    )
    return report.healthy ? EXIT.healthy : EXIT.unhealthy
  } catch (error) {
    if (!(error instanceof Error) || error instanceof TypeError) throw error
    say(failureText(error))
    return error instanceof ClientError && UNASKED.has(error.code) ? EXIT.noConnection : EXIT.wrong
  }
}

/** @param published Undefined: only the endpoints that were given are asked. */
async function reportOn(client: ClusterClient, published: PublishedUrls | undefined): Promise<ClusterReport> {
  const given = client.endpoints
  const members = await client.members.list()
  const split = splitAmong(client, [
    ...given,
    ...members.flatMap(({ clientURLs }) => clientURLs).filter((url) => published?.mayAsk(url)),
  ])
  const first =
    published === undefined
      ? members.map((member) => silent(member, NOT_ASKED))
      : await Promise.all(members.map((member) => askMember(client, published, member)))
  const asked = first.every(({ status }) => status !== undefined) ? first : await askGiven(client, given, first)
  const farthest = Math.max(0, ...asked.map(({ status }) => status?.raftIndex ?? 0))
  const reports = asked.map((member) => {
    const index = member.status?.raftIndex ?? 0
    const lag = index === 0 ? undefined : farthest - index
    const isBehind = member.problem === '' && lag !== undefined && lag > LAG_MAX
    return isBehind ? { ...member, lag, problem: `is ${lag} entries behind` } : { ...member, lag }
  })
  const alive = reports.flatMap(({ status }) => (status === undefined ? [] : [status]))
  const leader = mostCommon(alive.map((status) => status.leader))
  const teller = alive.find(({ member }) => member.id === leader) ?? alive[0]
  const alarms = alarmsOf(reports, alive, leader, await split)
  const expiring = Math.max(0, ...reports.map(({ tokensExpiring }) => tokensExpiring ?? 0))
  return {
    healthy: alarms.length === 0,
    clusterId: alive.map(({ clusterId }) => clusterId).find((id) => id !== '') ?? '',
    leader,
    term: Math.max(0, ...alive.map(({ term }) => term)),
    storeIndex: Math.max(0, ...alive.map(({ storeIndex }) => storeIndex)),
    members: reports.map((report) => ({ ...report, learner: teller?.learners.includes(report.id) === true })),
    alarms,
    ...(expiring > 0 && { warnings: [`tokens that expire soon: ${expiring}. muster token list names them`] }),
  }
}

type Asked = Omit<MemberReport, 'lag' | 'learner'>

interface Listed {
  readonly id: string
  readonly name: string
  readonly peerURLs: readonly string[]
  readonly clientURLs: readonly string[]
}

/** Asks a member at the first of its URLs where it answers. */
async function askMember(client: ClusterClient, published: PublishedUrls, member: Listed): Promise<Asked> {
  let problem = member.name === '' ? 'was added and has not started' : 'publishes no client URL'
  for (const endpoint of member.clientURLs) {
    if (!published.mayAsk(endpoint)) {
      problem = `cannot be asked: it publishes ${endpoint}, and the endpoints given are https`
      continue
    }
    try {
      return await lookAt(client, member, await client.status({ endpoint }))
    } catch (error) {
      // A missing login says nothing about the member's health.
      if (!(error instanceof ClientError) || (error instanceof ApiError && error.status === 401)) throw error
      problem = `cannot be asked: ${error.message}`
    }
  }
  return silent(member, problem)
}

/** Members that were not to be had at what they publish may be behind the endpoints that were given: a port of a container, a tunnel. */
async function askGiven(
  client: ClusterClient,
  given: readonly string[],
  members: readonly Asked[],
): Promise<readonly Asked[]> {
  const found = new Map<string, Status>()
  const ask = async (endpoint: string): Promise<void> => {
    try {
      const status = await client.status({ endpoint })
      found.set(status.member.id, status)
    } catch (error) {
      if (!(error instanceof ClientError)) throw error
    }
  }
  await Promise.all(given.map(ask))
  return Promise.all(
    members.map((member) => {
      const status = member.status === undefined ? found.get(member.id) : undefined
      return status === undefined ? member : lookAt(client, member, status)
    }),
  )
}

async function lookAt(
  client: ClusterClient,
  { id, name, peerURLs, clientURLs }: Listed,
  status: Status,
): Promise<Asked> {
  const { endpoint } = status
  const [healthy, figures, clients] = await Promise.all([
    isHealthy(client, endpoint),
    figuresOf(client, endpoint),
    clientsOf(client, endpoint),
  ])
  const storageBytes = status.dataBytes ?? figures.storageBytes
  const own = { id, name, peerURLs, clientURLs, status, healthy, ...figures, storageBytes, clients }
  return { ...own, problem: problemOf(status, healthy) }
}

/** One of whom nothing is known but what the others list. */
function silent({ id, name, peerURLs, clientURLs }: Listed, problem: string): Asked {
  const unknown = { status: undefined, healthy: false, memoryBytes: undefined, storageBytes: undefined }
  return { id, name, peerURLs, clientURLs, ...unknown, problem }
}

function problemOf({ alarms }: Status, healthy: boolean): string {
  if (alarms.length > 0) return `raises an alarm: ${alarms.join('; ')}`
  return healthy ? '' : 'says that it is not healthy'
}

async function isHealthy(client: ClusterClient, endpoint: string): Promise<boolean> {
  try {
    const { status, text } = await client.request('GET', '/health', { endpoint })
    return status === 200 && /"health":\s*"?true"?/.test(text)
  } catch (error) {
    if (error instanceof ClientError) return false
    throw error
  }
}

async function figuresOf(
  client: ClusterClient,
  endpoint: string,
): Promise<Pick<MemberReport, 'memoryBytes' | 'storageBytes' | 'tokensExpiring'>> {
  try {
    const { text } = await client.request('GET', '/metrics', { endpoint })
    const memoryBytes = metric(text, 'process_resident_memory_bytes')
    return {
      memoryBytes,
      storageBytes: metric(text, 'etcd_mvcc_db_total_size_in_bytes'),
      tokensExpiring: metric(text, 'muster_tokens_expiring'),
    }
  } catch (error) {
    if (error instanceof ClientError) return { memoryBytes: undefined, storageBytes: undefined }
    throw error
  }
}

async function clientsOf(client: ClusterClient, endpoint: string): Promise<ClientsJson | undefined> {
  try {
    const { status, text } = await client.request('GET', '/muster/v1/clients', { endpoint })
    return status === 200 ? JSON.parse(text) : undefined
  } catch (error) {
    if (error instanceof ClientError || error instanceof SyntaxError) return undefined
    throw error
  }
}

function metric(text: string, name: string): number | undefined {
  const value = new RegExp(`^${name} (\\S+)$`, 'm').exec(text)?.[1]
  return value === undefined || value.toLowerCase() === 'nan' ? undefined : Number(value)
}

function alarmsOf(
  all: readonly Asked[],
  alive: readonly Status[],
  leader: string | undefined,
  split: readonly string[],
): readonly string[] {
  const members = all.filter(({ problem }) => problem !== NOT_ASKED)
  const alarms = members
    .filter(({ problem }) => problem !== '')
    .map(({ id, name, problem }) => `member ${name === '' ? id : name} ${problem}`)
  // Of members that could not be asked nothing is said.
  if (alive.length === 0) alarms.push('no member could be asked, so it is not known whether there is a leader')
  else if (leader === undefined) {
    const isAll = alive.length === all.length
    alarms.push(
      isAll
        ? 'no member knows a leader: writes fail until one is elected'
        : 'no member that was asked knows a leader: writes to these fail until one is elected',
    )
  } else if (alive.some((status) => status.leader !== leader)) alarms.push('members follow different leaders, or none')
  if (alive.length > 0 && alive.length * 2 <= members.length) {
    alarms.push(`only ${alive.length} of ${members.length} members can be asked: there may be no majority`)
  }
  if (new Set(alive.map(({ clusterId }) => clusterId).filter((id) => id !== '')).size > 1) {
    alarms.push('members of different clusters answer: look at their URLs')
  } else alarms.unshift(...split)
  if (new Set(alive.map(({ version }) => version)).size > 1) alarms.push('members run different versions')
  return alarms
}

function mostCommon(leaders: readonly (string | undefined)[]): string | undefined {
  const counts = new Map<string, number>()
  for (const leader of leaders) if (leader !== undefined) counts.set(leader, (counts.get(leader) ?? 0) + 1)
  return [...counts].sort(([, one], [, other]) => other - one)[0]?.[0]
}
