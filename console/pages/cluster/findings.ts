/**
 * Finds health problems in a cluster's status, and describes each in a message that includes what to do. The kind `bad` is an error, and
 * `warn` is a warning.
 *
 * In the API's response, `answers` is `now` for a reachable member and `silent` for an unreachable one, `heardMs` is the time of its last
 * reply, and `asked` is the id of the member that handled the request.
 */
import {
  describeQuorum,
  LAG_ENTRIES_MAX,
  lostMajorityAdvice,
  memberNameOf,
  quorumOf,
} from '../../../src/client/cluster/quorum.ts'
import type { ClusterMember, ClusterOverview } from '../../api/cluster.ts'
import { formatBytes, formatDateTime, formatInteger, formatList } from '../../format.ts'

export interface HealthFinding {
  /** The severity: `bad` is critical, and `warn` is a warning. */
  readonly kind: 'bad' | 'warn'
  readonly text: string
  /** Whether the page adds a link to the recovery from a lost majority. */
  readonly offersRecovery?: true
}

const DISK_FREE_WARNING = 0.15
const DISK_FREE_CRITICAL = 0.05

/** Returns all findings, with errors before warnings. */
export function findProblems(report: ClusterOverview): readonly HealthFinding[] {
  const { reachable, needed } = quorumOf(report.members)
  const found = [
    ...checkQuorum(report),
    ...report.members.flatMap((member) => [...checkReachable(member, reachable >= needed), ...checkMember(member)]),
    ...checkVersions(report),
  ]
  return [...found.filter(({ kind }) => kind === 'bad'), ...found.filter(({ kind }) => kind === 'warn')]
}

function* checkQuorum(report: ClusterOverview): Generator<HealthFinding> {
  const quorum = quorumOf(report.members)
  const { voters, reachable, needed, missing } = quorum
  const lostMajority = lostMajorityAdvice(report.leader, report.members)
  const otherLeader = report.members.find(({ answers, role }) => answers === 'now' && role === 'leader')
  if (lostMajority !== undefined) {
    yield { kind: 'bad', text: lostMajority, offersRecovery: true }
  } else if (report.leader === null && otherLeader !== undefined) {
    const localMember = report.members.find(({ id }) => id === report.asked)
    const text = `${localMember === undefined ? 'This member' : memberNameOf(localMember)} cannot reach the leader, ${memberNameOf(otherLeader)}. Check the network between them.`
    yield { kind: 'bad', text }
  } else if (report.leader === null) {
    yield {
      kind: 'bad',
      text: 'There is no leader, so writes wait. An election takes a second or two. If this lasts, check the network between the members.',
    }
  } else if (reachable < needed) {
    yield { kind: 'bad', text: `Writes may fail: ${describeQuorum(quorum)}. Start ${formatList(missing)}.` }
  } else if (reachable === needed && voters > 1) {
    const advice = missing.length > 0 ? `Restart or replace ${formatList(missing)}.` : 'Add a member.'
    yield { kind: 'warn', text: `One more failure will stop writes: ${describeQuorum(quorum)}. ${advice}` }
  }
}

/** @param canRemove Whether there is a majority, without which a removal fails. */
function* checkReachable(member: ClusterMember, canRemove: boolean): Generator<HealthFinding> {
  const { answers, name, heardMs, problem, version, peerURLs } = member
  if (answers !== 'silent') return
  if (name === '' && version === undefined) {
    yield { kind: 'warn', text: `The member at ${formatList(peerURLs)} was added and has not started yet. Start it.` }
    return
  }
  const since = heardMs === null ? '' : ` Its last report is from ${formatDateTime(heardMs)}.`
  const advice = canRemove ? 'Restart it, or remove it if it is gone for good.' : 'Start it, or check the network.'
  const reason = problem ? ` (${problem})` : ''
  const text = `${memberNameOf(member)} is unreachable${reason}.${since} ${advice}`
  yield { kind: 'bad', text }
}

function* checkMember(member: ClusterMember): Generator<HealthFinding> {
  const { answers, starting, alarms = [], diskBytes, diskFreeBytes, isLearner, behind } = member
  const name = memberNameOf(member)
  if (answers === 'now' && starting) yield { kind: 'warn', text: `${name} runs, but does not serve yet: ${starting}.` }
  for (const { text } of alarms) yield { kind: 'bad', text: `${name}: ${text}` }
  if (answers !== 'now') return
  const free = diskBytes && typeof diskFreeBytes === 'number' ? diskFreeBytes / diskBytes : 1
  if (free < DISK_FREE_WARNING) {
    const text = `The disk of ${name} is nearly full: ${formatBytes(diskFreeBytes)} of ${formatBytes(diskBytes)} are free. Free some space: a member that cannot write stops.`
    yield { kind: free < DISK_FREE_CRITICAL ? 'bad' : 'warn', text }
  }
  if (isLearner) yield { kind: 'warn', text: `${name} is catching up. It becomes a voting member automatically.` }
  else if ((behind ?? 0) > LAG_ENTRIES_MAX) {
    const text = `${name} is about ${formatApproximate(behind)} entries behind the leader. If the lag grows, check its disk and network.`
    yield { kind: 'warn', text }
  }
}

/** Rounds to one significant digit, so that the message does not change with every poll. */
function formatApproximate(count: number | null): string {
  return formatInteger(Number((count ?? 0).toPrecision(1)))
}

function* checkVersions({ members }: ClusterOverview): Generator<HealthFinding> {
  const byVersion = Map.groupBy(
    members.filter(({ version, answers }) => version !== undefined && answers === 'now'),
    ({ version }) => version,
  )
  if (byVersion.size < 2) return
  const descriptions = [...byVersion].map(
    ([version, group]) => `${formatList(group.map(memberNameOf))} run${group.length === 1 ? 's' : ''} ${version}`,
  )
  yield {
    kind: 'warn',
    text: `Members have different versions: ${formatList(descriptions)}. Upgrade the older ones, one at a time.`,
  }
}
