/**
 * Types for a member that is joining or bootstrapping a cluster, and for the responses of its peers.
 *
 * Such a member needs a member binding, which ties a member id to the one data directory that may vote under it. In stored and sent data,
 * `disk` is the id of a data directory, and `founding` the cluster incarnation: the random id that was chosen at bootstrap.
 */
import type { MemberJson } from '../../api.ts'
import type { MemberId } from '../../raft/types.ts'
import type { MemberIdentity } from '../disk.ts'
import type { BindingTableData } from '../membership/binding-table.ts'
import type { InitialMember } from '../start/bootstrap.ts'
import type { BootstrapAcceptorState, BootstrapStatus } from './bootstrap-config.ts'

/** A joining member, as described by its flags and its data directory. */
export interface JoiningMember {
  /**
   * - `new`, `existing`: the directory is empty, and this is `--initial-cluster-state`.
   * - `restored`: it holds a backup, and has never run.
   * - `lost`: it has held data, which are gone.
   * - `damaged`: it holds data that cannot be used. They have to be set aside first.
   */
  readonly state: 'new' | 'existing' | 'restored' | 'lost' | 'damaged'
  readonly name: string
  /** Its peer URLs as last seen in the member list, or `advertisedUrls` if those are unknown. */
  readonly peerUrls: readonly string[]
  /** `--initial-advertise-peer-urls`. */
  readonly advertisedUrls: readonly string[]
  /** The identity that it would have as an initial member (`new`, `restored`), or its former identity if that is known. */
  readonly identity: MemberIdentity | undefined
  /** The cluster incarnation that its lost data belonged to, if that is known. */
  readonly incarnation: string | undefined
  /** The initial members. For `existing`, all members. */
  readonly initialCluster: readonly InitialMember[]
  /** The peer URLs to probe. */
  readonly otherUrls: readonly string[]
  /** `--damaged-data=rejoin`. */
  readonly mayRejoin: boolean
}

/** The state that a joining member keeps on disk until it is bound to a member id. */
export interface JoinProgress {
  /** The random id of this data directory. */
  readonly disk: string
  /** Its Paxos acceptor state for bootstrapping the cluster with that id. */
  readonly pledged?: { readonly clusterId: string; readonly pledge: BootstrapAcceptorState }
  /** The member id that it has requested to replace. */
  readonly replaces?: MemberId
  /** The id of a cluster that is known to have existed before. This member never helps to bootstrap it again. */
  readonly knownCluster?: string
  /** The result of discovery. A discovery token accepts each member only once, so it cannot be queried again. */
  readonly discovered?: { readonly token: string; readonly initialCluster: readonly InitialMember[] }
}

/** The cluster id and member list, as a running member serves them. */
export interface ClusterListing {
  readonly clusterId: string
  readonly members: readonly (MemberJson & { readonly id: MemberId })[]
  /**
   * The binding table, which holds all member bindings. Absent if the list comes from etcd, or from a member that is still taking over from
   * etcd.
   */
  readonly bindings?: BindingTableData
}

/** The result of probing a peer URL: a member list, the bootstrap status of a waiting member (`applicant`), or a failure. */
export type PeerProbeResult = { readonly url: string } & (
  | { readonly listing: ClusterListing }
  | { readonly applicant: BootstrapStatus }
  /** `silence` describes the failure. `isUnasked` means that no request was sent, because the host name is still being resolved. */
  | { readonly silence: string; readonly isUnasked?: true }
)

/** A joining member's request to a running member. */
export interface JoinRequest {
  /**
   * - `claim`: bind a member id that was never bound to a data directory.
   * - `replace`: replace a member id whose data are lost with a new one.
   * - `retry`: like `replace`, but only if the old member never served clients.
   * - `confirm`: only check whether a replacement is possible.
   */
  readonly kind: 'claim' | 'replace' | 'retry' | 'confirm'
  readonly clusterId: string
  /** The cluster incarnation id. */
  readonly founding: string
  readonly memberId: MemberId
  readonly disk: string
  readonly peerUrls: readonly string[]
}

/** `done` guarantees nothing, so the joining member probes the cluster again. */
export type JoinResponse =
  { readonly kind: 'done' | 'removed' } | { readonly kind: 'retryLater'; readonly reason: string }

/** Whether both lists have the same URLs, in any order. Only `localhost` is resolved, so that startup does not depend on DNS. */
export function sameUrls(a: readonly string[], b: readonly string[]): boolean {
  const comparable = (urls: readonly string[]): string =>
    urls
      .map((url) => url.toLowerCase().replace('://localhost:', '://127.0.0.1:'))
      .sort()
      .join()
  return comparable(a) === comparable(b)
}
