/**
 * What is wrong with a cluster, each in a sentence that says what to do.
 *
 * Owns: which states of members need somebody. Leaves to others: how it looks.
 */
import type { ClusterMember, ClusterReport } from '../../api/cluster.ts'
import { bytes, list, moment, whole } from '../../format.ts'

export interface Finding {
  readonly kind: 'bad' | 'look'
  readonly text: string
}

/** A follower under load is some hundred entries behind at any moment. */
const BEHIND_MAX = 5_000
const DISK_FREE_LOOK = 0.15
const DISK_FREE_BAD = 0.05

/** Those that count, those of them that answer, and how many have to. */
export function quorum({ members }: ClusterReport): { voters: number; here: number; needed: number } {
  const voters = members.filter(({ isLearner }) => !isLearner)
  const here = voters.filter(({ answers }) => answers !== 'silent')
  return { voters: voters.length, here: here.length, needed: majorityOf(voters.length) }
}

export function majorityOf(voters: number): number {
  return Math.floor(voters / 2) + 1
}

export function nameOf({ name, id }: { readonly name: string; readonly id: string }): string {
  return name === '' ? id : name
}

/** The worst comes first. */
export function findings(report: ClusterReport): readonly Finding[] {
  const found = [
    ...majority(report),
    ...report.members.flatMap((member) => [
      ...silence(member),
      ...startup(member),
      ...alarms(member),
      ...disk(member),
      ...lag(member),
    ]),
    ...versions(report),
  ]
  return [...found.filter(({ kind }) => kind === 'bad'), ...found.filter(({ kind }) => kind === 'look')]
}

function* majority(report: ClusterReport): Generator<Finding> {
  const { voters, here, needed } = quorum(report)
  const silent = report.members.filter(({ isLearner, answers }) => !isLearner && answers === 'silent').map(nameOf)
  const elsewhere = report.members.find(({ answers, role }) => answers === 'now' && role === 'leader')
  if (report.leader === null && here < needed) {
    const text = `The majority is lost, so writes fail: ${here} of ${voters} voting members can be reached, and ${needed} are needed. Start ${list(silent)}.`
    yield { kind: 'bad', text }
  } else if (report.leader === null && elsewhere !== undefined) {
    const asked = report.members.find(({ id }) => id === report.asked)
    const text = `${asked === undefined ? 'This member' : nameOf(asked)} cannot reach the leader, ${nameOf(elsewhere)}. Check the network between them.`
    yield { kind: 'bad', text }
  } else if (report.leader === null) {
    yield {
      kind: 'bad',
      text: 'There is no leader, so writes wait. An election takes a second or two. If this lasts, check the network between the members.',
    }
  } else if (here <= needed && voters > 1) {
    const cure = silent.length > 0 ? `Restart or replace ${list(silent)}.` : 'Add a member.'
    const text = `One more failure will stop writes: ${here} of ${voters} voting members can be reached, and ${needed} are needed. ${cure}`
    yield { kind: 'look', text }
  }
}

function* silence(member: ClusterMember): Generator<Finding> {
  const { answers, name, heardMs, problem, version, peerURLs } = member
  if (answers !== 'silent') return
  if (name === '' && version === undefined) {
    yield { kind: 'look', text: `The member at ${list(peerURLs)} was added and has not started yet. Start it.` }
    return
  }
  const since = heardMs === null ? '' : ` Its last report is from ${moment(heardMs)}.`
  const reason = problem ? ` (${problem})` : ''
  const text = `${nameOf(member)} is unreachable${reason}.${since} Restart it, or remove it if it is gone for good.`
  yield { kind: 'bad', text }
}

function* startup(member: ClusterMember): Generator<Finding> {
  if (member.answers !== 'now' || !member.starting) return
  yield { kind: 'look', text: `${nameOf(member)} runs, but does not serve yet: ${member.starting}.` }
}

function* alarms(member: ClusterMember): Generator<Finding> {
  for (const { text } of member.alarms ?? []) yield { kind: 'bad', text: `${nameOf(member)}: ${text}` }
}

function* disk(member: ClusterMember): Generator<Finding> {
  const { diskBytes, diskFreeBytes, answers } = member
  if (answers !== 'now' || !diskBytes || typeof diskFreeBytes !== 'number') return
  const free = diskFreeBytes / diskBytes
  if (free >= DISK_FREE_LOOK) return
  const text = `The disk of ${nameOf(member)} is nearly full: ${bytes(diskFreeBytes)} of ${bytes(diskBytes)} are free. Free some space: a member that cannot write stops.`
  yield { kind: free < DISK_FREE_BAD ? 'bad' : 'look', text }
}

function* lag(member: ClusterMember): Generator<Finding> {
  const { answers, isLearner, behind } = member
  if (answers !== 'now') return
  if (isLearner) {
    yield {
      kind: 'look',
      text: `${nameOf(member)} is catching up. It becomes a voting member automatically.`,
    }
  } else if ((behind ?? 0) > BEHIND_MAX) {
    const text = `${nameOf(member)} is about ${about(behind)} entries behind the leader. If the lag grows, check its disk and network.`
    yield { kind: 'look', text }
  }
}

/** One digit is enough, and a sentence that changes all the time cannot be read. */
function about(count: number | null): string {
  return whole(Number((count ?? 0).toPrecision(1)))
}

function* versions({ members }: ClusterReport): Generator<Finding> {
  const byVersion = Map.groupBy(
    members.filter(({ version, answers }) => version !== undefined && answers === 'now'),
    ({ version }) => version,
  )
  if (byVersion.size < 2) return
  const which = [...byVersion].map(
    ([version, those]) => `${list(those.map(nameOf))} run${those.length === 1 ? 's' : ''} ${version}`,
  )
  yield {
    kind: 'look',
    text: `Members have different versions: ${list(which)}. Upgrade the older ones, one at a time.`,
  }
}
