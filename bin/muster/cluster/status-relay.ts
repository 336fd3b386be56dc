/** Reads one member's reports about the other members from `/muster/v1/cluster`. The console shows the same response. */
import { lostMajorityAdvice } from '../../../src/client/cluster/quorum.ts'
import { parseStatus, type Status } from '../../../src/client/cluster/status.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { getJson } from './status-probe.ts'

/**
 * The fields that we read in addition to those of a status. `asked` is the id of the reporting member. `answers` is `now` for a member that
 * has just responded to it, and `silent` for a member that has not. The field `now` holds a member's current metrics.
 */
interface ClusterJson {
  readonly asked?: string
  readonly leader?: string | null
  readonly members?: readonly {
    readonly id: string
    readonly name: string
    readonly isLearner?: boolean
    readonly answers?: string
    readonly problem?: string | null
    readonly starting?: string | null
    readonly raftIndex?: number
    readonly alarms?: readonly { readonly isWarning?: boolean }[]
    readonly now?: { readonly memoryBytes?: number | null }
  }[]
}

/** The status of a member that responded to the reporting member over the peer port. `reporter` is the id of the reporting member. */
export interface RelayedStatus {
  readonly kind: 'answered'
  readonly id: string
  readonly reporter: string
  readonly status: Status
  /** The reason why the member is not serving clients yet. Null if it is serving. Undefined if it runs release 1.3.0. */
  readonly starting: string | null | undefined
  readonly healthy: boolean
  /** The number of Raft entries by which the member trails the most advanced member. */
  readonly lag: number
  readonly memoryBytes: number | undefined
}

/** A member that did not respond to the reporting member. */
export interface NoResponseReport {
  readonly kind: 'silent'
  readonly id: string
  readonly reporter: string
  /** Whether the reporting member has a leader. If it has none, it may itself be the member that is partitioned. */
  readonly hasLeader: boolean
  readonly error: string
}

export type RelayedPeerReport = RelayedStatus | NoResponseReport

/**
 * Asks a member without a leader whether the majority is lost. A member that waits for one at its start answers too.
 * @param runningIds Members that answer from here. Starting them cannot help, even if the member that is asked cannot reach them.
 */
export async function fetchLostMajority(
  client: ClusterClient,
  url: string,
  runningIds: readonly string[],
): Promise<string | undefined> {
  const { leader = null, members } = (await getJson<ClusterJson>(client, url, '/muster/v1/cluster')) ?? {}
  if (!Array.isArray(members)) return undefined
  return lostMajorityAdvice(
    leader,
    members.map((member) => (runningIds.includes(member.id) ? { ...member, answers: 'now' } : member)),
  )
}

/** Returns an empty list if the server refuses the request or, like etcd, has no such route. */
export async function fetchPeerReports(
  client: ClusterClient,
  reporterStatus: Status,
): Promise<readonly RelayedPeerReport[]> {
  const {
    asked: reporterId,
    leader,
    members,
  } = (await getJson<ClusterJson>(client, reporterStatus.endpoint, '/muster/v1/cluster')) ?? {}
  if (typeof reporterId !== 'string' || !Array.isArray(members)) return []
  const listedMembers: NonNullable<ClusterJson['members']> = members
  const highestIndex = Math.max(0, ...listedMembers.map(({ raftIndex }) => raftIndex ?? 0))
  return listedMembers.flatMap((member): readonly RelayedPeerReport[] => {
    const { id, name, answers, problem, starting, alarms = [], now } = member
    // The other fields of an unresponsive member come from its last response and may be outdated.
    if (answers === 'silent')
      return [{ kind: 'silent', id, reporter: reporterId, hasLeader: Boolean(leader), error: problem ?? '' }]
    if (answers !== 'now') return []
    const { clusterId, founding, learners, endpoint } = reporterStatus
    const status = parseStatus({ ...member, member: { id, name }, clusterId, founding, learners }, endpoint)
    // The same rule as `/health`, but without the quorum read. A member whose quorum reads fail raises an alarm within seconds.
    const healthy = status.leader !== undefined && alarms.every(({ isWarning }) => isWarning === true)
    const lag = highestIndex - status.raftIndex
    return [
      {
        kind: 'answered',
        id,
        reporter: reporterId,
        status,
        starting,
        healthy,
        lag,
        memoryBytes: now?.memoryBytes ?? undefined,
      },
    ]
  })
}
