/**
 * The error codes of the peer layer, which are part of the API, and the error classes that carry them.
 */
import { CodedError } from '../platform/coded-error.ts'

/** These codes appear in logs, in `lastFailure` and in the JSON body of a rejection. Codes are stable, but messages may change. */
export type PeerErrorCode =
  /** A message on a stream has the wrong shape. The stream is closed. */
  | 'MUSTER_PEER_BAD_MESSAGE'
  /** A frame declares more than `frameBytesMax`, or is not allowed at that point. The stream is closed. */
  | 'MUSTER_PEER_BAD_FRAME'
  /** A handshake header is missing or malformed (400). */
  | 'MUSTER_PEER_BAD_HANDSHAKE'
  /** The two members have no protocol version in common (409). */
  | 'MUSTER_PEER_PROTOCOL'
  /** The two members belong to different clusters (409). */
  | 'MUSTER_PEER_CLUSTER'
  /** The two members have the same cluster id, but hold data of different cluster incarnations, that is, of separate bootstraps (409). */
  | 'MUSTER_PEER_FOUNDING'
  /** One member has the other's member id bound to a different data directory (409). */
  | 'MUSTER_PEER_DISK'
  /** The member that responded is not the one that was dialled (409). */
  | 'MUSTER_PEER_WRONG_MEMBER'
  /** A setting that must agree in the whole cluster differs (409). */
  | 'MUSTER_PEER_SETTINGS'
  /** The sender is not in this member's list of members (403). */
  | 'MUSTER_PEER_UNKNOWN'
  /** The sender was removed from this cluster, and may stop (410). */
  | 'MUSTER_PEER_REMOVED'
  /** A member with damaged data requested to rejoin, and cannot do so now (503). The message gives the reason. */
  | 'MUSTER_PEER_REJOIN_REFUSED'
  /** The sender is already sending us a snapshot (409). */
  | 'MUSTER_PEER_SNAPSHOT_BUSY'
  /** The snapshot arrived but was discarded, because it was damaged or not needed (422). */
  | 'MUSTER_PEER_SNAPSHOT_REFUSED'
  /** The peer was reached, but the TLS handshake failed because a certificate was missing or not trusted. */
  | 'MUSTER_PEER_TLS'
  /** Every URL of the peer refused the connection. */
  | 'MUSTER_PEER_REFUSED'
  /** The peer could not be reached, or its response was not a handshake. */
  | 'MUSTER_PEER_UNREACHABLE'
  /** Nothing was received for `keepAliveTimeoutMs`, or a snapshot made no progress for `snapshotIdleMs`. */
  | 'MUSTER_PEER_SILENT'
  /** The other end closed the stream. */
  | 'MUSTER_PEER_CLOSED'

/** An expected failure in the peer layer. */
export class PeerError extends CodedError<PeerErrorCode> {
  override readonly name: string = 'PeerError'
}

/** A received message does not have the shape of `raft/message.ts`. */
export class BadMessageError extends PeerError {
  override readonly name = 'BadMessageError'
  /** The first invalid field, for example `append.prevIndex`. */
  readonly field: string

  constructor(field: string, found: unknown, expected: string) {
    super('MUSTER_PEER_BAD_MESSAGE', `cannot use ${field} ${formatValue(found)}: want ${expected}`)
    this.field = field
  }
}

function formatValue(value: unknown): string {
  if (typeof value === 'string') return `"${value.slice(0, 40)}"`
  if (typeof value === 'number' || typeof value === 'boolean' || value === null) return String(value)
  return typeof value
}
