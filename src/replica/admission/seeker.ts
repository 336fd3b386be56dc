/**
 * What a member knows that has no seat in a cluster, and what it hears from the others.
 *
 * A seat is a member id together with the one disk that may vote under it. Owns: the shapes that the files of this folder share.
 */
import type { MemberJson } from '../../api.ts'
import type { MemberId } from '../../raft/types.ts'
import type { Identity } from '../disk.ts'
import type { RosterData } from '../membership/roster.ts'
import type { InitialMember } from '../start/bootstrap.ts'
import type { Applicant, Pledge } from './charter.ts'

/** What the flags and the data directory say. */
export interface Seeker {
  /**
   * - `new`, `existing`: the directory is empty, and this is `--initial-cluster-state`.
   * - `restored`: it holds a backup, and has never run.
   * - `lost`: it has held data, which are gone.
   * - `damaged`: it holds data that cannot be used. They have to be set aside first.
   */
  readonly state: 'new' | 'existing' | 'restored' | 'lost' | 'damaged'
  readonly name: string
  /** Where it was last listed; if that is not known, `flaggedUrls`. */
  readonly peerUrls: readonly string[]
  /** `--initial-advertise-peer-urls`. */
  readonly flaggedUrls: readonly string[]
  /** Who it would be as a founder (`new`, `restored`), or who it was, if that is known. */
  readonly identity: Identity | undefined
  /** The founding that its lost data belonged to, if that is known. */
  readonly founding: string | undefined
  /** The founders; for `existing`, all members. */
  readonly initialCluster: readonly InitialMember[]
  /** Whom to ask. */
  readonly otherUrls: readonly string[]
  /** `--damaged-data=rejoin`. */
  readonly mayRejoin: boolean
}

/** What it keeps on its disk until it has a seat. */
export interface Application {
  /** The random id of this data directory. */
  readonly disk: string
  /** Its part in founding the cluster of that id. */
  readonly pledged?: { readonly clusterId: string; readonly pledge: Pledge }
  /** It has asked to have this id replaced. */
  readonly replaces?: MemberId
  /** It has learned that the cluster of this id was founded before, and never helps to found it again. */
  readonly knownCluster?: string
  /** What a discovery token has said. It takes each member once, so it cannot be asked again. */
  readonly discovered?: { readonly token: string; readonly initialCluster: readonly InitialMember[] }
}

/** A cluster as a running member shows it. */
export interface ClusterListing {
  readonly clusterId: string
  readonly members: readonly (MemberJson & { readonly id: MemberId })[]
  /** Missing: it comes from etcd, or from a member that is still taking over from etcd. */
  readonly roster?: RosterData
}

/** What came from a peer URL. */
export type Answer = { readonly url: string } & (
  | { readonly listing: ClusterListing }
  | { readonly applicant: Applicant }
  /** `isUnasked`: its name is still being looked up. */
  | { readonly silence: string; readonly isUnasked?: true }
)

/** What a running member is asked for. */
export interface SeatWish {
  /**
   * - `claim`: a seat that no disk has had.
   * - `replace`: a new seat for one whose disk is lost.
   * - `retry`: the same, but only if that disk has never served.
   * - `confirm`: only whether a new seat could be had.
   */
  readonly kind: 'claim' | 'replace' | 'retry' | 'confirm'
  readonly clusterId: string
  readonly founding: string
  readonly memberId: MemberId
  readonly disk: string
  readonly peerUrls: readonly string[]
}

/** `done` promises nothing: the seeker looks at the cluster again. */
export type SeatAnswer = { readonly kind: 'done' | 'removed' } | { readonly kind: 'notNow'; readonly reason: string }

/** Whether both name the same URLs, in whatever order. As written, but for `localhost`: asking DNS would make a start depend on it. */
export function sameUrls(a: readonly string[], b: readonly string[]): boolean {
  const comparable = (urls: readonly string[]): string =>
    urls
      .map((url) => url.toLowerCase().replace('://localhost:', '://127.0.0.1:'))
      .sort()
      .join()
  return comparable(a) === comparable(b)
}
