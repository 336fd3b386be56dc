/**
 * Settings of the Raft core, in ticks, counts and bytes, with their defaults and checks. Only `src/server/start/settings.ts` converts
 * milliseconds to ticks.
 */
import assert from 'node:assert'
import type { MemberId } from './types.ts'

export interface RaftConfig {
  readonly id: MemberId
  /** Ticks without a message from a leader before a follower starts an election. Each timeout is drawn from [n, 2n). */
  readonly electionTicks: number
  /** Ticks between a leader's heartbeats. */
  readonly heartbeatTicks: number
  /**
   * The longest election timeout after the leader's process is known to have exited. The timeout is drawn from [0, n), so that followers do
   * not all campaign at once.
   */
  readonly leaderGoneTicksMax: number
  /** Bytes of entries in one append. Too low: many messages. Too high: one message holds up the heartbeats behind it. */
  readonly appendBytesMax: number
  /** Appends in flight to one follower. At 1 MiB each and 1 ms round trip, 256 is never the limit on a LAN. */
  readonly inflightCountMax: number
  /**
   * Bytes in flight to one follower. A follower that is far behind is sent this much in one iteration, which blocks the leader's event
   * loop.
   */
  readonly inflightBytesMax: number
  /** Bytes of entries returned for applying in one batch. It keeps each replica iteration short. */
  readonly appliedBytesMax: number
  /** Entries returned for applying in one batch. Small entries cost 5 to 25 us each, regardless of size. */
  readonly appliedCountMax: number
  /** Bytes of entries that a leader accepts beyond its commit index; past that, proposals are refused as overload. */
  readonly uncommittedBytesMax: number
  /** Bytes of proposals in one forwarded message. */
  readonly proposeBytesMax: number
  /** Reads that may wait for leadership to be confirmed. Further reads are dropped immediately. */
  readonly readsMax: number
  /** Returns a float in [0, 1) for the randomized timeouts. It is the core's only source of randomness. */
  readonly random: () => number
}

export const RAFT_DEFAULTS = {
  electionTicks: 50,
  heartbeatTicks: 5,
  leaderGoneTicksMax: 8,
  appendBytesMax: 1024 * 1024,
  inflightCountMax: 256,
  inflightBytesMax: 4 * 1024 * 1024,
  appliedBytesMax: 4 * 1024 * 1024,
  appliedCountMax: 2000,
  uncommittedBytesMax: 256 * 1024 * 1024,
  proposeBytesMax: 1024 * 1024,
  readsMax: 100_000,
} as const

/** Throws if a setting would break the core. The option checks in `server/config/` run first, and report errors to the user. */
export function checkRaftConfig(config: RaftConfig): void {
  assert(config.heartbeatTicks >= 1, 'heartbeatTicks is at least 1')
  assert(config.electionTicks > config.heartbeatTicks, 'electionTicks is more than heartbeatTicks')
  assert(config.leaderGoneTicksMax >= 1 && config.leaderGoneTicksMax <= config.electionTicks)
  for (const bytes of [
    config.appendBytesMax,
    config.inflightBytesMax,
    config.appliedBytesMax,
    config.uncommittedBytesMax,
    config.proposeBytesMax,
  ]) {
    assert(Number.isSafeInteger(bytes) && bytes > 0, 'a byte limit must be a positive integer')
  }
  assert(config.inflightCountMax >= 1 && config.readsMax >= 1 && config.appliedCountMax >= 1)
}
