/**
 * Finds health problems in a cluster's status, and describes each in a message that includes what to do. The kind `bad` is an error, and
 * `warn` is a warning.
 *
 * In the API's response, `answers` is `now` for a reachable member and `silent` for an unreachable one, `heardMs` is the time of its last
 * reply, and `asked` is the id of the member that handled the request.
 */
import type { ClusterMember, ClusterOverview } from '../../api/cluster.ts'
import { formatBytes, formatDateTime, formatInteger, formatList } from '../../format.ts'

export interface HealthFinding {
  /** The severity: `bad` is critical, and `warn` is a warning. */
  readonly kind: 'bad' | 'warn'
  readonly text: string
}

/** The lag in log entries above which a warning is shown. A follower under load is always a few hundred entries behind. */
const LAG_ENTRIES_MAX = 5_000
const DISK_FREE_WARNING = 0.15
const DISK_FREE_CRITICAL = 0.05

/** Counts the voting members, those of them that are reachable, and the number needed for a quorum. */
export function quorumOf({ members }: ClusterOverview): { voters: number; reachable: number; needed: number } {
  const voters = members.filter(({ isLearner }) => !isLearner)
  const reachable = voters.filter(({ answers }) => answers !== 'silent')
  return { voters: voters.length, reachable: reachable.length, needed: majorityOf(voters.length) }
}

export function majorityOf(voters: number): number {
  return Math.floor(voters / 2) + 1
}

export function memberNameOf({ name, id }: { readonly name: string; readonly id: string }): string {
  return name === '' ? id : name
}

/** Returns all findings, with errors before warnings. */
export function findProblems(report: ClusterOverview): readonly HealthFinding[] {
  const found = [
    ...checkQuorum(report),
    ...report.members.flatMap((member) => [
      ...checkReachable(member),
      ...checkStartup(member),
      ...checkAlarms(member),
      ...checkDisk(member),
      ...checkLag(member),
    ]),
    ...checkVersions(report),
  ]
  return [...found.filter(({ kind }) => kind === 'bad'), ...found.filter(({ kind }) => kind === 'warn')]
}

function* checkQuorum(report: ClusterOverview): Generator<HealthFinding> {
  const { voters, reachable, needed } = quorumOf(report)
  const unreachable = report.members
    .filter(({ isLearner, answers }) => !isLearner && answers === 'silent')
    .map(memberNameOf)
  const otherLeader = report.members.find(({ answers, role }) => answers === 'now' && role === 'leader')
  if (report.leader === null && reachable < needed) {
    const text = `The majority is lost, so writes fail: ${reachable} of ${voters} voting members can be reached, and ${needed} are needed. Start ${formatList(unreachable)}.`
    yield { kind: 'bad', text }
  } else if (report.leader === null && otherLeader !== undefined) {
    const localMember = report.members.find(({ id }) => id === report.asked)
    const text = `${localMember === undefined ? 'This member' : memberNameOf(localMember)} cannot reach the leader, ${memberNameOf(otherLeader)}. Check the network between them.`
    yield { kind: 'bad', text }
  } else if (report.leader === null) {
    yield {
      kind: 'bad',
      text: 'There is no leader, so writes wait. An election takes a second or two. If this lasts, check the network between the members.',
    }
  } else if (reachable <= needed && voters > 1) {
    const advice = unreachable.length > 0 ? `Restart or replace ${formatList(unreachable)}.` : 'Add a member.'
    const text = `One more failure will stop writes: ${reachable} of ${voters} voting members can be reached, and ${needed} are needed. ${advice}`
    yield { kind: 'warn', text }
  }
}

function* checkReachable(member: ClusterMember): Generator<HealthFinding> {
  const { answers, name, heardMs, problem, version, peerURLs } = member
  if (answers !== 'silent') return
  if (name === '' && version === undefined) {
    yield { kind: 'warn', text: `The member at ${formatList(peerURLs)} was added and has not started yet. Start it.` }
    return
  }
  const since = heardMs === null ? '' : ` Its last report is from ${formatDateTime(heardMs)}.`
  const reason = problem ? ` (${problem})` : ''
  const text = `${memberNameOf(member)} is unreachable${reason}.${since} Restart it, or remove it if it is gone for good.`
  yield { kind: 'bad', text }
}

function* checkStartup(member: ClusterMember): Generator<HealthFinding> {
  if (member.answers !== 'now' || !member.starting) return
  yield { kind: 'warn', text: `${memberNameOf(member)} runs, but does not serve yet: ${member.starting}.` }
}

function* checkAlarms(member: ClusterMember): Generator<HealthFinding> {
  for (const { text } of member.alarms ?? []) yield { kind: 'bad', text: `${memberNameOf(member)}: ${text}` }
}

function* checkDisk(member: ClusterMember): Generator<HealthFinding> {
  const { diskBytes, diskFreeBytes, answers } = member
  if (answers !== 'now' || !diskBytes || typeof diskFreeBytes !== 'number') return
  const free = diskFreeBytes / diskBytes
  if (free >= DISK_FREE_WARNING) return
  const text = `The disk of ${memberNameOf(member)} is nearly full: ${formatBytes(diskFreeBytes)} of ${formatBytes(diskBytes)} are free. Free some space: a member that cannot write stops.`
  yield { kind: free < DISK_FREE_CRITICAL ? 'bad' : 'warn', text }
}

function* checkLag(member: ClusterMember): Generator<HealthFinding> {
  const { answers, isLearner, behind } = member
  if (answers !== 'now') return
  if (isLearner) {
    yield {
      kind: 'warn',
      text: `${memberNameOf(member)} is catching up. It becomes a voting member automatically.`,
    }
  } else if ((behind ?? 0) > LAG_ENTRIES_MAX) {
    const text = `${memberNameOf(member)} is about ${formatApproximate(behind)} entries behind the leader. If the lag grows, check its disk and network.`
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
