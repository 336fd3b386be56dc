/**
 * All members of a cluster, and changing who they are.
 *
 * Owns: the shapes of `/muster/v1/cluster` and of the members as pages use them. Leaves to others: errors and logins (`http.ts`).
 */
import { ApiError, askJson, type Cluster, open } from './http.ts'

/** What members measure. Times are milliseconds, rates are by second, `processor` is 1 for a whole core. */
export type FigureName =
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

export interface Figures {
  /** Wall time of the first sample. */
  readonly fromMs: number
  readonly everyMs: number
  readonly values: Readonly<Record<FigureName, readonly (number | null)[]>>
}

export interface Listed {
  readonly id: string
  readonly name: string
  readonly peerURLs: readonly string[]
  readonly clientURLs: readonly string[]
}

/** What a member says of itself. */
export interface State {
  readonly role: 'leader' | 'follower' | 'candidate' | 'preCandidate'
  readonly term: number
  readonly storeIndex: number
  readonly version: string
  readonly startMs: number
  readonly dataBytes: number | null
  readonly diskBytes: number | null
  readonly diskFreeBytes: number | null
  readonly alarms: readonly { readonly code: string; readonly text: string }[]
  /** Why it does not serve clients yet. */
  readonly starting: string | null
  readonly now: Readonly<Record<FigureName, number | null>>
  readonly figures: Figures
}

/** A member as the one that was asked knows it. Its state is missing when it has never answered, and old when it does not answer now. */
export interface ClusterMember extends Listed, Partial<State> {
  readonly isLearner: boolean
  readonly answers: 'now' | 'silent'
  /** When it answered last. */
  readonly heardMs: number | null
  /** Why there is no connection to it. */
  readonly problem?: string | null
  /** Entries of the log that the leader has and it lacks. */
  readonly behind: number | null
}

export interface ClusterReport {
  readonly clusterId: string
  /** The member that asked the others. */
  readonly asked: string
  readonly wallMs: number
  readonly leader: string | null
  readonly leaderSinceMs: number | null
  /** What all members must be started with alike. */
  readonly heartbeatMs: number
  readonly electionMs: number
  readonly members: readonly ClusterMember[]
}

/** @param sinceMs Figures after this time. @returns undefined where the server is no muster, or an old one. */
export async function getCluster(
  cluster: Cluster,
  sinceMs: number,
  signal: AbortSignal,
): Promise<ClusterReport | undefined> {
  try {
    const report = await askJson<ClusterReport>(cluster, `muster/v1/cluster?since=${sinceMs}`, { signal })
    return { ...report, members: report.members.toSorted(byName) }
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return undefined
    throw error
  }
}

/** Those without a name have not started yet: they come last. */
function byName(a: Listed, b: Listed): number {
  return Number(a.name === '') - Number(b.name === '') || a.name.localeCompare(b.name, 'en', { numeric: true })
}

/** Lets another member lead, if `from` leads. @returns who leads now. */
export async function handOver(cluster: Cluster, from: string): Promise<string> {
  const { leader } = await askJson<{ readonly leader: string }>(cluster, 'muster/v1/leader', {
    method: 'POST',
    json: { from },
  })
  return leader
}

export function addMember(cluster: Cluster, peerUrl: string): Promise<Listed> {
  return askJson(cluster, 'v2/members', { method: 'POST', json: { peerURLs: [peerUrl] } })
}

export async function removeMember(cluster: Cluster, id: string): Promise<void> {
  await open(cluster, `v2/members/${id}`, { method: 'DELETE' })
}

/** What every etcd v2 tells: less, and of the server itself alone. */
export interface EtcdReport {
  readonly version: string
  readonly members: readonly Listed[]
  readonly self: {
    readonly id: string
    readonly state: string
    readonly startTime: string
    readonly leaderInfo: { readonly leader: string; readonly uptime: string }
    readonly recvAppendRequestCnt: number
    readonly sendAppendRequestCnt: number
  }
  /** By id, where the server leads. Times are seconds. */
  readonly followers: Readonly<Record<string, Follower>>
}

export interface Follower {
  readonly latency: { readonly current: number; readonly average: number; readonly maximum: number }
  readonly counts: { readonly fail: number; readonly success: number }
}

export async function getEtcd(cluster: Cluster, signal: AbortSignal): Promise<EtcdReport> {
  const [version, { members }, self, leader] = await Promise.all([
    askJson<{ readonly etcdserver: string }>(cluster, 'version', { signal }),
    askJson<{ readonly members: readonly Listed[] }>(cluster, 'v2/members', { signal }),
    askJson<EtcdReport['self']>(cluster, 'v2/stats/self', { signal }),
    askJson<{ readonly followers: EtcdReport['followers'] }>(cluster, 'v2/stats/leader', { signal }).catch(
      (error: unknown) => {
        // Only the leader knows how its followers are.
        if (error instanceof ApiError && error.status !== 0) return { followers: {} }
        throw error
      },
    ),
  ])
  return { version: version.etcdserver, members, self, followers: leader.followers }
}
