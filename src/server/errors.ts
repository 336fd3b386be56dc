/**
 * Conditions that keep a member from starting, or end it.
 *
 * Owns: the codes, which are API, and the class that carries them. Messages are one sentence for the user.
 */
import { CodedError } from '../platform/coded-error.ts'

/** Every code of a MemberError. Never reused. */
export type MemberErrorCode =
  /** A listener could not be had. */
  | 'MUSTER_LISTEN_FAILED'
  /** This process may have too few files open to serve anybody. */
  | 'MUSTER_FEW_OPEN_FILES'
  /** The cluster to be joined does not answer, or is not the one of the options. */
  | 'MUSTER_JOIN_FAILED'
  /** This member has been part of the cluster before, and its data are gone. */
  | 'MUSTER_ALREADY_BOOTSTRAPPED'
  /** This member holds a backup, and its cluster has gone on with another disk in its place. */
  | 'MUSTER_RESTORED_ALONE'
  /** Damaged data were to be put aside, and there is no place for more. */
  | 'MUSTER_DAMAGED_DATA_KEPT'
  /** A new cluster was to be made of a member that has no data. */
  | 'MUSTER_NOTHING_TO_KEEP'
  /** The member's folder and its data directory do not belong together. */
  | 'MUSTER_FOLDER_MISMATCH'
  /** The cluster removed this member. */
  | 'MUSTER_MEMBER_REMOVED'
  /** The connection file of a proxy cannot be used. */
  | 'MUSTER_PROXY_CONNECTION'

export class MemberError extends CodedError<MemberErrorCode> {
  override readonly name = 'MemberError'
}
