/** What `muster status` finds out: its JSON output, and the source of its table. Types only. */
import type { ClientsJson } from '../../../src/api.ts'
import type { Status } from '../../../src/client/cluster/status.ts'

/**
 * What is known of a member.
 * - `serving`: it answers, to us or to another member.
 * - `starting`: it runs, and does not serve clients yet.
 * - `down`: neither we nor a member that has a leader can reach it.
 * - `unreachable`: we cannot reach it, and no member can say whether it is down.
 * - `unstarted`: it was added, and has never run.
 * - `notAsked`: `--no-sync` leaves it out, and no member reports on it. This is no alarm.
 */
export type MemberState = 'serving' | 'starting' | 'down' | 'unreachable' | 'unstarted' | 'notAsked'

/** One member. */
export interface MemberReport {
  /** Empty for a starting member that has none yet. */
  readonly id: string
  readonly name: string
  readonly peerURLs: readonly string[]
  readonly clientURLs: readonly string[]
  readonly state: MemberState
  /** By its own account; undefined unless it is serving. */
  readonly status?: Status | undefined
  /** Id of the member that passed its account on. Missing: it answered us itself. */
  readonly reportedBy?: string
  /** Why it cannot be reached from here. Missing: it was reached, or not tried. */
  readonly connectError?: string | undefined
  /** Indexes behind the farthest member; undefined: not known. */
  readonly lag?: number | undefined
  readonly healthy: boolean
  /** It does not vote yet, as the leader tells, or any member where that one cannot be asked. */
  readonly learner: boolean
  /** Bytes of the process; undefined: not told. */
  readonly memoryBytes?: number | undefined
  /** Bytes on disk; undefined: not told. */
  readonly storageBytes?: number | undefined
  /** Of the whole cluster; undefined: not told. */
  readonly tokensExpiring?: number | undefined
  /** What is wrong with it; empty: nothing. */
  readonly problem: string
  /** Missing: it did not tell, as to anybody but root. */
  readonly clients?: ClientsJson | undefined
}

/** The cluster. */
export interface ClusterReport {
  readonly healthy: boolean
  readonly clusterId: string
  /** Id of the leader that most members follow; undefined: none. */
  readonly leader: string | undefined
  readonly term: number
  readonly storeIndex: number
  readonly members: readonly MemberReport[]
  /** A sentence for everything that is not as it should be. */
  readonly alarms: readonly string[]
  /** How many tokens are due, by the members' count. */
  readonly warnings?: readonly string[]
}
