/**
 * From the user's settings to those of the parts.
 *
 * Owns: where milliseconds become ticks, and the bounds that no flag moves.
 */

import { type DatabaseOptions, SEGMENT_BYTES } from '../../disk/database.ts'
import { WRITE_BUFFER_BYTES } from '../../disk/system-files.ts'
import { withReserve } from '../../http/clients/shared-limit.ts'
import { RAFT_DEFAULTS } from '../../raft/config.ts'
import type { MemberId } from '../../raft/types.ts'
import type { ReplicaSettings } from '../../replica/parts.ts'
import type { LargeBounds } from '../../replica/requests/large-proposals.ts'
import { HISTORY_LIMITS_DEFAULT, type StoreOptions } from '../../store/options.ts'
import type { HistoryReader } from '../../store/ports.ts'
import type { Config } from '../config/config.ts'
import { shareOf } from '../health/disk-space-rules.ts'
import { memorySharesOf } from '../health/memory-rules.ts'

/** Ticks in a heartbeat interval, at most: how finely an election wait is drawn, and how late an expiry may be noticed. */
const TICKS_PER_HEARTBEAT_MAX = 5
/** Bytes of applied log kept for slow followers, and of memory for them. */
const LOG_BYTES_MAX = 64 * 1024 * 1024
const OWN_REQUESTS_MAX = 1024
const INBOX_MESSAGES_MAX = 100_000
/**
 * What a restart may have to replay; see `CheckpointBounds`. The log cannot be trimmed beyond a checkpoint, so these are never more than
 * it may keep.
 */
const CHECKPOINT_ENTRIES_MAX = 10_000
const CHECKPOINT_ENTRIES_MIN = 256
const CHECKPOINT_BYTES_MAX = 16 * 1024 * 1024
/** Of what the log may keep. */
const CHECKPOINT_PART = 1 / 2
/** Of the disk, for a checkpoint and for a turn. Several overdue checkpoints may lie in the log, the history and LevelDB at once. */
const STEP_PART = 1 / 128
const SEGMENT_PART = 1 / 8
const WRITE_BUFFER_PART = 1 / 4
/** Bytes of commands that may wait in this member. */
const REQUEST_BYTES_MAX = 256 * 1024 * 1024
/**
 * Large writes at a leader. 5 MB cost each member some 100 ms of its loop, and what comes meanwhile waits. With a rest of
 * twice that time most small writes meet none.
 */
const LARGE: LargeBounds = {
  smallBytesMax: 16 * 1024,
  batchBytesMax: 1024 * 1024,
  heldBytesMax: 64 * 1024 * 1024,
  pauseFactor: 2,
  pauseMsMax: 1000,
}
/** How long a removed member still gets the log: longer than its clients' last answers may take (`DRAIN_MS_MAX` in `member.ts`). */
const FAREWELL_MS = 2000
/** A request waits 5 s and two election timeouts. */
const REQUEST_MS_BASE = 5000

/** How long one unit of logical time is, milliseconds. A whole number: timers know no fractions of one. */
export function tickMsOf({ heartbeatIntervalMs }: Config): number {
  return Math.max(1, Math.floor(heartbeatIntervalMs / TICKS_PER_HEARTBEAT_MAX))
}

/** Settings of the replica and the core of member `id`, whose disk and memory are so large. */
export function replicaSettings(config: Config, id: MemberId, diskBytes: number, memoryBytes: number): ReplicaSettings {
  const shares = memorySharesOf(memoryBytes)
  const tickMs = tickMsOf(config)
  const electionTicks = Math.round(config.electionTimeoutMs / tickMs)
  const stepBytes = Math.ceil(diskBytes * STEP_PART)
  const logBytesMax = Math.min(LOG_BYTES_MAX, shares.log, shareOf(diskBytes, config.quotaBackendBytes))
  return {
    raft: {
      ...RAFT_DEFAULTS,
      id,
      heartbeatTicks: Math.round(config.heartbeatIntervalMs / tickMs),
      electionTicks,
      goneTicksMax: Math.min(RAFT_DEFAULTS.goneTicksMax, electionTicks),
      appliedBytesMax: Math.min(RAFT_DEFAULTS.appliedBytesMax, shares.turn, stepBytes),
      uncommittedBytesMax: Math.min(RAFT_DEFAULTS.uncommittedBytesMax, shares.queue),
      random: Math.random,
    },
    log: { entriesMax: config.snapshotCount, bytesMax: logBytesMax },
    checkpoint: {
      entries: Math.max(CHECKPOINT_ENTRIES_MIN, Math.min(CHECKPOINT_ENTRIES_MAX, config.snapshotCount)),
      bytes: Math.min(CHECKPOINT_BYTES_MAX, logBytesMax * CHECKPOINT_PART, stepBytes),
    },
    // The member's own requests need places too.
    requestsMax: withReserve(config.maxRequestsInFlight) + OWN_REQUESTS_MAX,
    requestBytesMax: Math.min(REQUEST_BYTES_MAX, shares.queue),
    large: LARGE,
    requestMsMax: REQUEST_MS_BASE + 2 * config.electionTimeoutMs,
    electionTimeoutMs: config.electionTimeoutMs,
    removalGraceMs: FAREWELL_MS,
    inboxMax: INBOX_MESSAGES_MAX,
  }
}

/** The sizes of the log's files and of LevelDB's newest ones. They go whole, so they are small where there is little room. */
export function fileSizesOf(
  config: Config,
  diskBytes: number,
): Pick<DatabaseOptions, 'segmentBytes' | 'writeBufferBytes'> {
  const share = shareOf(diskBytes, config.quotaBackendBytes)
  return {
    segmentBytes: Math.ceil(Math.min(SEGMENT_BYTES, share * SEGMENT_PART)),
    writeBufferBytes: Math.ceil(Math.min(WRITE_BUFFER_BYTES, share * WRITE_BUFFER_PART)),
  }
}

/** Settings of the store, which reads old events from `disk`. */
export function storeSettings(config: Config, disk: HistoryReader, diskBytes: number): StoreOptions {
  const eventsBytesMax = Math.min(config.eventHistoryBytes, shareOf(diskBytes, config.quotaBackendBytes))
  return {
    history: { ...HISTORY_LIMITS_DEFAULT, eventsMax: config.eventHistory, eventsBytesMax },
    watchersMax: withReserve(config.maxWatchers),
    historyReader: disk,
  }
}
