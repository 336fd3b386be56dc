/** Decides from the state of each member whether the cluster is healthy, and builds the alarm messages of `muster status`. */
import { LAG_ENTRIES_MAX } from '../../../src/client/cluster/quorum.ts'
import type { Status } from '../../../src/client/cluster/status.ts'
import { splitClusterAlarms } from '../../../src/client/cluster/status-split.ts'
import type { MemberSurvey, ObservedMember } from './status-members.ts'
import type { ClusterStatusReport } from './status-report.ts'

export function buildReport(survey: MemberSurvey): ClusterStatusReport {
  const members = survey.members.map((member) => {
    const { problem, lag = 0 } = member
    return problem === '' && lag > LAG_ENTRIES_MAX ? { ...member, problem: `is ${lag} entries behind` } : member
  })
  const servingStatuses = members.flatMap(({ status }) => status ?? [])
  const leader = mostCommon(servingStatuses.map((status) => status.leader))
  const { learners } = servingStatuses.find(({ member }) => member.id === leader) ?? servingStatuses[0] ?? {}
  const alarms = [...splitClusterAlarms(survey.endpointStatuses), ...alarmsOf(members, servingStatuses, leader)]
  const expiringTokenCount = Math.max(0, ...members.map(({ tokensExpiring }) => tokensExpiring ?? 0))
  return {
    healthy: alarms.length === 0,
    clusterId: servingStatuses.map(({ clusterId }) => clusterId).find((id) => id !== '') ?? '',
    leader,
    term: Math.max(0, ...servingStatuses.map(({ term }) => term)),
    storeIndex: Math.max(0, ...servingStatuses.map(({ storeIndex }) => storeIndex)),
    members: members.map((member) => ({ ...member, learner: learners?.includes(member.id) === true })),
    alarms,
    lostMajority: survey.lostMajority,
    ...(expiringTokenCount > 0 && {
      warnings: [`tokens that expire soon: ${expiringTokenCount}. muster token list names them`],
    }),
  }
}

function alarmsOf(
  allMembers: readonly ObservedMember[],
  servingStatuses: readonly Status[],
  leader: string | undefined,
): readonly string[] {
  const members = allMembers.filter(({ state }) => state !== 'notAsked')
  const alarms = members
    .filter(({ problem }) => problem !== '')
    .map(({ id, name, problem }) => `member ${name || id} ${problem}`)
  if (servingStatuses.length === 0) {
    const detail = members.some(({ state }) => state === 'starting') ? 'that was asked serves yet' : 'could be asked'
    return [...alarms, `no member ${detail}, so it is not known whether there is a leader`]
  }
  if (leader === undefined) {
    alarms.push(
      servingStatuses.length === allMembers.length
        ? 'no member knows a leader: writes fail until one is elected'
        : 'no member that was asked knows a leader: writes to these fail until one is elected',
    )
  } else if (servingStatuses.some((status) => status.leader !== leader))
    alarms.push('members follow different leaders, or none')
  // `/health` makes a quorum read, so a single member that passes it proves that there is a majority.
  const hasQuorum = members.some(({ healthy, reportedBy }) => healthy && reportedBy === undefined)
  if (!hasQuorum && servingStatuses.length * 2 <= members.length) {
    alarms.push(`only ${servingStatuses.length} of ${members.length} members can be asked: there may be no majority`)
  }
  if (new Set(servingStatuses.map(({ version }) => version)).size > 1) alarms.push('members run different versions')
  return alarms
}

function mostCommon(leaders: readonly (string | undefined)[]): string | undefined {
  const counts = new Map<string, number>()
  for (const leader of leaders) if (leader !== undefined) counts.set(leader, (counts.get(leader) ?? 0) + 1)
  return [...counts].sort(([, one], [, other]) => other - one)[0]?.[0]
}
