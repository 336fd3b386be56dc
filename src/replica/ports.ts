/**
 * The interfaces through which a replica reaches the transport, the clock and the event loop, and the failures that a request can end with.
 * The storage interface is in `disk.ts`.
 *
 * Each method documents its guarantees on order, blocking and failure. The simulator's fakes give the same guarantees.
 */
import type { Message, Propose } from '../raft/message.ts'
import type { MemberId } from '../raft/types.ts'

/** Sends messages to other members. It never blocks or throws. It may drop messages, and reports that through `PeerEvents`. */
export interface Transport {
  /** Messages to one peer arrive in order while its stream lasts. Messages to an unknown or unreachable peer are dropped. */
  send(messages: readonly Message[]): void
  /** Sets the members to connect to, with their peer URLs. Streams to other members are closed. Idempotent. */
  setRemotes(remotes: ReadonlyMap<MemberId, readonly string[]>): void
  /** Starts sending a snapshot of the current state to `to`. `PeerEvents.onSnapshotSent` reports the result. */
  sendSnapshot(to: MemberId, message: Message): void
}

/** Notifications from the transport to the replica. They may come at any time between iterations, but never inside `Transport` methods. */
export interface PeerEvents {
  /** Decoded and shape-checked messages of one frame, in order. */
  receive(messages: readonly Message[]): void
  /**
   * Messages to `id` were dropped, or the stream broke.
   *
   * @param unsent The proposals that were never written to a socket. Proposals lost in transit are not included.
   */
  onUnreachable(id: MemberId, unsent: readonly Propose[]): void
  /** A stream to a member was opened. */
  onConnected(): void
  /** The stream to `id` was closed by the peer and a redial was refused, so its process is no longer listening. */
  onPeerGone(id: MemberId): void
  /** The snapshot transfer to `id` has ended. If `ok`, that member has saved the snapshot. */
  onSnapshotSent(id: MemberId, ok: boolean): void
}

/** The replica's source of time. */
export interface Clock {
  /** Monotonic milliseconds since some moment. Never goes back, does not follow the wall clock. */
  monotonicMs(): number
  /** Wall time, milliseconds since 1970. It is only shown to clients, and no decision depends on it. */
  wallMs(): number
  /** For tests: the milliseconds by which TTLs were fast-forwarded since the last call. Absent on a real clock. */
  skippedMs?(): number
  /** The fraction of elapsed time that currently counts toward TTLs, above 0 and up to 1. Defaults to 1. */
  ttlRate?(): number
}

/** Schedules callbacks. They never run synchronously within the scheduling call. */
export interface EventLoop {
  /** Calls `callback` in the next event loop pass, after all input of the current pass has arrived. */
  nextPass(callback: () => void): void
  /** Returns a function that starts or restarts a timer. `callback` is called `ms` milliseconds later, or slightly after that. */
  createTimer(ms: number, callback: () => void): () => void
  /** Calls `callback` every `ms` milliseconds until the returned function is called. Missed calls are not made up for. */
  every(ms: number, callback: () => void): () => void
}

/** The reasons for which a client's request can fail. Codes are stable, but messages may change. */
export type RequestFailureCode =
  /** There was no leader. Nothing was applied. */
  | 'MUSTER_NO_LEADER'
  /** The request timed out. A write may still be applied. */
  | 'MUSTER_TIMEOUT'
  /** The request timed out, and the leader changed while it waited. The outcome is unknown. */
  | 'MUSTER_TIMEOUT_LEADER_LOST'
  /** The request timed out without any contact with the leader or a quorum. The outcome is unknown. */
  | 'MUSTER_TIMEOUT_CONNECTION_LOST'
  /** A bounded queue is full. Nothing was applied. */
  | 'MUSTER_OVERLOADED'
  /** The write would grow the store, and too few members have the space. Nothing was applied. */
  | 'MUSTER_NO_SPACE'
  /** The store would outgrow the memory of a member. Nothing was applied. */
  | 'MUSTER_NO_MEMORY'
  /** This member is shutting down. A write that was already proposed may still be applied. */
  | 'MUSTER_STOPPED'

/** An operational failure of a request, with its code in `condition`. It is returned instead of thrown, because this is the hot path. */
export interface RequestFailure {
  readonly ok: false
  readonly condition: RequestFailureCode
  /** With `MUSTER_OVERLOADED`: the name of the limit that was reached, as docs/limits.md lists it. */
  readonly limit?: string
}
