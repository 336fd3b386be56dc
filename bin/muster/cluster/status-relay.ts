/** Reads what one member reports of the others. It is the response of `/muster/v1/cluster`, which the console shows too. */
import { parseStatus, type Status } from '../../../src/client/cluster/status.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { getJson } from './status-probe.ts'

/** The fields that we read beside those of a status. */
interface ClusterJson {
  readonly asked?: string
  readonly leader?: string | null
  readonly members?: readonly {
    readonly id: string
    readonly name: string
    readonly answers?: string
    readonly problem?: string | null
    readonly starting?: string | null
    readonly raftIndex?: number
    readonly alarms?: readonly { readonly isWarning?: boolean }[]
    readonly now?: { readonly memoryBytes?: number | null }
  }[]
}

/** A member has answered the reporter, over the peer port. */
export interface Relayed {
  readonly kind: 'answered'
  readonly id: string
  readonly reporter: string
  readonly status: Status
  /** Why it does not serve clients yet. Null: it does. Undefined: it runs 1.3.0. */
  readonly starting: string | null | undefined
  readonly healthy: boolean
  readonly lag: number
  readonly memoryBytes: number | undefined
}

/** A member has not answered the reporter. */
export interface Silent {
  readonly kind: 'silent'
  readonly id: string
  readonly reporter: string
  /** Without a leader the reporter may be the one that is cut off. */
  readonly hasLeader: boolean
  readonly error: string
}

export type PeerReport = Relayed | Silent

/** Empty where the server has no such route, as etcd, or refuses it. */
export async function reportsFrom(client: ClusterClient, from: Status): Promise<readonly PeerReport[]> {
  const { asked, leader, members } = (await getJson<ClusterJson>(client, from.endpoint, '/muster/v1/cluster')) ?? {}
  if (typeof asked !== 'string' || !Array.isArray(members)) return []
  const listed: NonNullable<ClusterJson['members']> = members
  const farthest = Math.max(0, ...listed.map(({ raftIndex }) => raftIndex ?? 0))
  return listed.flatMap((member): readonly PeerReport[] => {
    const { id, name, answers, problem, starting, alarms = [], now } = member
    // The other fields of a silent member are from its last answer, and say nothing about the present.
    if (answers === 'silent')
      return [{ kind: 'silent', id, reporter: asked, hasLeader: Boolean(leader), error: problem ?? '' }]
    if (answers !== 'now') return []
    const { clusterId, founding, learners, endpoint } = from
    const status = parseStatus({ ...member, member: { id, name }, clusterId, founding, learners }, endpoint)
    // As `/health` decides, but without its quorum read. A member that fails those raises an alarm within seconds.
    const healthy = status.leader !== undefined && alarms.every(({ isWarning }) => isWarning === true)
    const lag = farthest - status.raftIndex
    return [
      {
        kind: 'answered',
        id,
        reporter: asked,
        status,
        starting,
        healthy,
        lag,
        memoryBytes: now?.memoryBytes ?? undefined,
      },
    ]
  })
}
