/**
 * API calls and response types for the cluster's status (`/muster/v1/cluster`) and for membership changes. `http.ts` handles errors and
 * logins.
 */
import type { MemberJson } from '../../src/api.ts'
import { type ClusterTarget, fetchApi, fetchJson, HttpApiError } from './http.ts'

/** The metrics that members report. Times are in milliseconds and rates are per second. `processor` is CPU usage, where 1 is a whole core. */
export type MemberMetricName =
  | 'reads'
  | 'writes'
  | 'requestMs'
  | 'loopMs'
  | 'processor'
  | 'memoryBytes'
  | 'dataBytes'
  | 'connections'
  | 'watchers'
  | 'pending'
  | 'syncs'
  | 'syncMs'

export interface MetricSeries {
  /** Wall time of the first sample. */
  readonly fromMs: number
  /** The interval between samples. */
  readonly everyMs: number
  readonly values: Readonly<Record<MemberMetricName, readonly (number | null)[]>>
}

export type ListedMember = MemberJson

/** The state that a member reports about itself. `now` holds the latest value of each metric, and `figures` holds their time series. */
export interface ReportedState {
  readonly role: 'leader' | 'follower' | 'candidate' | 'preCandidate'
  readonly term: number
  readonly raftIndex: number
  readonly storeIndex: number
  readonly version: string
  readonly startMs: number
  /** The size of the data directory. Null until it has been measured. */
  readonly dataBytes: number | null
  /** The size of the file system that holds the data directory. */
  readonly diskBytes: number | null
  readonly diskFreeBytes: number | null
  readonly alarms: readonly { readonly code: string; readonly text: string }[]
  /** The reason why the member does not serve clients yet, or null. */
  readonly starting: string | null
  readonly now: Readonly<Record<MemberMetricName, number | null>>
  readonly figures: MetricSeries
}

/**
 * A member as seen by the member that handled the request. The API field `answers` is its reachability: `now` if it is reachable and
 * `silent` if not. Its state is missing if it has never replied, and stale while it is unreachable.
 */
export interface ClusterMember extends ListedMember, Partial<ReportedState> {
  readonly isLearner: boolean
  readonly answers: 'now' | 'silent'
  /** The time of the member's last reply. */
  readonly heardMs: number | null
  /** The reason why the member cannot be reached. */
  readonly problem?: string | null
  /** The number of log entries by which the member lags behind the leader. */
  readonly behind: number | null
}

export interface ClusterOverview {
  readonly clusterId: string
  /** The id of the member that handled the request and queried the others. */
  readonly asked: string
  /** The wall-clock time of the report, in milliseconds since 1970. */
  readonly wallMs: number
  readonly leader: string | null
  readonly leaderSinceMs: number | null
  /** The Raft timeouts, which must be the same on all members. */
  readonly heartbeatMs: number
  readonly electionMs: number
  /** Whether `muster init` writes the members' folders. Release 1.3.0 does not say. */
  readonly isFromInit?: boolean
  readonly members: readonly ClusterMember[]
}

/** @param sinceMs Only metric samples after this time are returned. @returns undefined if the server is not muster, or is too old. */
export async function getCluster(
  cluster: ClusterTarget,
  sinceMs: number,
  signal: AbortSignal,
): Promise<ClusterOverview | undefined> {
  try {
    const report = await fetchJson<ClusterOverview>(cluster, `muster/v1/cluster?since=${sinceMs}`, { signal })
    return { ...report, members: report.members.toSorted(byName) }
  } catch (error) {
    if (error instanceof HttpApiError && error.status === 404) return undefined
    throw error
  }
}

/** Sorts by name. Members without a name have not started yet and come last. */
function byName(a: ListedMember, b: ListedMember): number {
  return Number(a.name === '') - Number(b.name === '') || a.name.localeCompare(b.name, 'en', { numeric: true })
}

/** Transfers leadership to another member if `from` is the leader. @returns The id of the current leader. */
export async function transferLeadership(cluster: ClusterTarget, from: string): Promise<string> {
  const { leader } = await fetchJson<{ readonly leader: string }>(cluster, 'muster/v1/leader', {
    method: 'POST',
    json: { from },
  })
  return leader
}

export function addMember(cluster: ClusterTarget, peerUrl: string): Promise<ListedMember> {
  return fetchJson(cluster, 'v2/members', { method: 'POST', json: { peerURLs: [peerUrl] } })
}

export async function removeMember(cluster: ClusterTarget, id: string): Promise<void> {
  await fetchApi(cluster, `v2/members/${id}`, { method: 'DELETE' })
}

/** The status that any etcd v2 server provides. It has less detail, and covers only that server's view. */
export interface EtcdReport {
  readonly version: string
  readonly members: readonly ListedMember[]
  readonly self: {
    readonly id: string
    readonly state: string
    readonly startTime: string
    readonly leaderInfo: { readonly leader: string; readonly uptime: string }
    readonly recvAppendRequestCnt: number
    readonly sendAppendRequestCnt: number
  }
  /** Statistics by follower id, if the server is the leader. Times are in seconds. */
  readonly followers: Readonly<Record<string, EtcdFollowerStats>>
}

export interface EtcdFollowerStats {
  readonly latency: { readonly current: number; readonly average: number; readonly maximum: number }
  readonly counts: { readonly fail: number; readonly success: number }
}

export async function getEtcdReport(cluster: ClusterTarget, signal: AbortSignal): Promise<EtcdReport> {
  const [version, { members }, self, leader] = await Promise.all([
    fetchJson<{ readonly etcdserver: string }>(cluster, 'version', { signal }),
    fetchJson<{ readonly members: readonly ListedMember[] }>(cluster, 'v2/members', { signal }),
    fetchJson<EtcdReport['self']>(cluster, 'v2/stats/self', { signal }),
    fetchJson<{ readonly followers: EtcdReport['followers'] }>(cluster, 'v2/stats/leader', { signal }).catch(
      (error: unknown) => {
        // Only the leader has follower statistics.
        if (error instanceof HttpApiError && error.status !== 0) return { followers: {} }
        throw error
      },
    ),
  ])
  return { version: version.etcdserver, members, self, followers: leader.followers }
}
