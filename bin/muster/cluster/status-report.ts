/** What `muster status` finds out: its JSON output, and the source of its table. Types only. */
import type { ClientsJson } from '../../../src/api.ts'
import type { Status } from '../../../src/client/cluster/status.ts'

/** One member. */
export interface MemberReport {
  readonly id: string
  readonly name: string
  readonly peerURLs: readonly string[]
  readonly clientURLs: readonly string[]
  /** By its own account; undefined: it could not be asked. */
  readonly status: Status | undefined
  /** Indexes behind the farthest member; undefined: not known. */
  readonly lag: number | undefined
  readonly healthy: boolean
  /** It does not vote yet, as the leader tells, or any member where that one cannot be asked. */
  readonly learner: boolean
  /** Bytes of the process; undefined: not told. */
  readonly memoryBytes: number | undefined
  /** Bytes on disk; undefined: not told. */
  readonly storageBytes: number | undefined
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
