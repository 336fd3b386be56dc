/**
 * Errors that prevent a member from starting, or stop it. The codes are public API. Each message is one sentence for the user.
 */
import { CodedError } from '../platform/coded-error.ts'

/** The codes of a MemberError. A code is never reused. */
export type MemberErrorCode =
  /** A listener could not be opened. */
  | 'MUSTER_LISTEN_FAILED'
  /** The open-file limit of the process is too low to serve clients. */
  | 'MUSTER_FEW_OPEN_FILES'
  /** The cluster to join does not respond, or does not match the options. */
  | 'MUSTER_JOIN_FAILED'
  /** This member has been part of the cluster before, and its data are gone. */
  | 'MUSTER_ALREADY_BOOTSTRAPPED'
  /** This member was restored from a backup, but its cluster has continued with another data directory for the same member. */
  | 'MUSTER_RESTORED_ALONE'
  /** A restore into the data directory has failed, or still runs. */
  | 'MUSTER_RESTORE_UNFINISHED'
  /** Damaged data should be moved to `damaged/` in the data directory, but that directory is full. */
  | 'MUSTER_DAMAGED_DATA_KEPT'
  /** A new cluster was requested from a member that has no data. */
  | 'MUSTER_NOTHING_TO_KEEP'
  /** The member's folder (its options and certificates, from `muster init`) and its data directory do not belong together. */
  | 'MUSTER_FOLDER_MISMATCH'
  /** The cluster removed this member. */
  | 'MUSTER_MEMBER_REMOVED'
  /** The connection file of a proxy cannot be used. */
  | 'MUSTER_PROXY_CONNECTION'

export class MemberError extends CodedError<MemberErrorCode> {
  override readonly name = 'MemberError'
}
