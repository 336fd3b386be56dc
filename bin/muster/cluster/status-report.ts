/** The types of the `muster status` report, which is printed as JSON or rendered as a table. */
import type { ClientsJson } from '../../../src/api.ts'
import type { Status } from '../../../src/client/cluster/status.ts'

/**
 * The observed state of a member.
 * - `serving`: it responds, to the CLI or to another member.
 * - `starting`: it is running, but does not serve clients yet.
 * - `down`: neither the CLI nor a member that has a leader can reach it.
 * - `unreachable`: the CLI cannot reach it, and no member can confirm that it is down.
 * - `unstarted`: it was added, but has never run.
 * - `notAsked`: `--no-sync` excludes it, and no member reports on it. This raises no alarm.
 */
export type MemberAvailability = 'serving' | 'starting' | 'down' | 'unreachable' | 'unstarted' | 'notAsked'

export interface MemberStatusReport {
  /** Empty for a starting member that has no id yet. */
  readonly id: string
  readonly name: string
  readonly peerURLs: readonly string[]
  readonly clientURLs: readonly string[]
  readonly state: MemberAvailability
  /** The status that the member reports about itself. Undefined unless it is serving. */
  readonly status?: Status | undefined
  /** The id of the member that relayed the status. Absent if the member responded directly. */
  readonly reportedBy?: string
  /** Why the member cannot be reached from this machine. Absent if it was reached or not tried. */
  readonly connectError?: string | undefined
  /** The number of Raft entries by which it trails the most advanced member. Undefined if unknown. */
  readonly lag?: number | undefined
  readonly healthy: boolean
  /** The member does not vote yet, according to the leader, or to another member if the leader cannot be reached. */
  readonly learner: boolean
  /** The resident memory of the process. Undefined if not reported. */
  readonly memoryBytes?: number | undefined
  /** The size of the data on disk. Undefined if not reported. */
  readonly storageBytes?: number | undefined
  /** The number of tokens in the whole cluster that expire soon. Undefined if not reported. */
  readonly tokensExpiring?: number | undefined
  /** A description of the member's problem, or an empty string. */
  readonly problem: string
  /** Absent if the member did not report its clients, for example because the user lacks permission. */
  readonly clients?: ClientsJson | undefined
}

export interface ClusterStatusReport {
  readonly healthy: boolean
  readonly clusterId: string
  /** The id of the leader that most members follow. Undefined if there is none. */
  readonly leader: string | undefined
  readonly term: number
  readonly storeIndex: number
  readonly members: readonly MemberStatusReport[]
  /** One message for each problem. */
  readonly alarms: readonly string[]
  /** Says which members to start. Undefined unless a member reports that it has no majority. */
  readonly lostMajority?: string | undefined
  /** A warning with the number of tokens that expire soon, as counted by the members. */
  readonly warnings?: readonly string[]
}
