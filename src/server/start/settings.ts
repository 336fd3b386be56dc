/**
 * Derives the settings of the replica, the disk and the store from the user's configuration. It converts milliseconds to ticks, and defines
 * the limits that no flag controls.
 */

import { type DatabaseOptions, SEGMENT_BYTES } from '../../disk/database.ts'
import { WRITE_BUFFER_BYTES } from '../../disk/system-files.ts'
import { withHeadroom } from '../../http/clients/shared-limit.ts'
import { RAFT_DEFAULTS } from '../../raft/config.ts'
import type { MemberId } from '../../raft/types.ts'
import type { ReplicaSettings } from '../../replica/parts.ts'
import type { LargeWriteLimits } from '../../replica/requests/large-proposals.ts'
import { HISTORY_LIMITS_DEFAULT, type StoreOptions } from '../../store/options.ts'
import type { HistoryReader } from '../../store/ports.ts'
import type { Config } from '../config/config.ts'
import { retentionShareOf } from '../health/disk-space-rules.ts'
import { memorySharesOf } from '../health/memory-rules.ts'

/**
 * The maximum number of ticks in a heartbeat interval. It sets the granularity of the randomized election timeout, and how late an expiry
 * may be noticed.
 */
const TICKS_PER_HEARTBEAT_MAX = 5
/** The size of the applied log that is kept, also in memory, for slow followers. */
const LOG_BYTES_MAX = 64 * 1024 * 1024
const INTERNAL_REQUESTS_MAX = 1024
const INBOX_MESSAGES_MAX = 100_000
/**
 * Bounds on what a restart may have to replay (see `CheckpointBounds`). The log cannot be trimmed beyond a checkpoint, so they never exceed
 * the log's own limits.
 */
const CHECKPOINT_ENTRIES_MAX = 10_000
const CHECKPOINT_ENTRIES_MIN = 256
const CHECKPOINT_BYTES_MAX = 16 * 1024 * 1024
/** The checkpoint threshold as a fraction of the log's size limit. */
const CHECKPOINT_FRACTION = 1 / 2
/**
 * The fraction of the disk for one checkpoint, and for one replica iteration. Several overdue checkpoints may be in the log, the history
 * and LevelDB at once.
 */
const BATCH_DISK_FRACTION = 1 / 128
const SEGMENT_FRACTION = 1 / 8
const WRITE_BUFFER_FRACTION = 1 / 4
/** The total size of the commands that may be pending in this member. */
const REQUEST_BYTES_MAX = 256 * 1024 * 1024
/**
 * Throttles large writes on the leader. A 5 MB write blocks each member's event loop for about 100 ms. With a pause of twice that time
 * after it, most small writes are not delayed.
 */
const LARGE_WRITE_LIMITS: LargeWriteLimits = {
  smallBytesMax: 16 * 1024,
  batchBytesMax: 1024 * 1024,
  heldBytesMax: 64 * 1024 * 1024,
  pauseFactor: 2,
  pauseMsMax: 1000,
}
/** How long a removed member still receives the log. It is longer than the drain of its clients' requests (`DRAIN_MS_MAX` in `member.ts`). */
const REMOVED_MEMBER_GRACE_MS = 2000
/** The request timeout is this plus two election timeouts. */
const REQUEST_TIMEOUT_BASE_MS = 5000

/** The length of a Raft tick, in whole milliseconds, since timers have no finer resolution. */
export function tickMsOf({ heartbeatIntervalMs }: Config): number {
  return Math.max(1, Math.floor(heartbeatIntervalMs / TICKS_PER_HEARTBEAT_MAX))
}

/** The replica and Raft settings for member `id`, given the size of its disk and memory. */
export function replicaSettings(config: Config, id: MemberId, diskBytes: number, memoryBytes: number): ReplicaSettings {
  const memoryShares = memorySharesOf(memoryBytes)
  const tickMs = tickMsOf(config)
  const electionTicks = Math.round(config.electionTimeoutMs / tickMs)
  const batchBytes = Math.ceil(diskBytes * BATCH_DISK_FRACTION)
  const logBytesMax = Math.min(LOG_BYTES_MAX, memoryShares.log, retentionShareOf(diskBytes, config.quotaBackendBytes))
  return {
    raft: {
      ...RAFT_DEFAULTS,
      id,
      heartbeatTicks: Math.round(config.heartbeatIntervalMs / tickMs),
      electionTicks,
      leaderGoneTicksMax: Math.min(RAFT_DEFAULTS.leaderGoneTicksMax, electionTicks),
      appliedBytesMax: Math.min(RAFT_DEFAULTS.appliedBytesMax, memoryShares.iteration, batchBytes),
      uncommittedBytesMax: Math.min(RAFT_DEFAULTS.uncommittedBytesMax, memoryShares.queue),
      random: Math.random,
    },
    log: { entriesMax: config.snapshotCount, bytesMax: logBytesMax },
    checkpoint: {
      entries: Math.max(CHECKPOINT_ENTRIES_MIN, Math.min(CHECKPOINT_ENTRIES_MAX, config.snapshotCount)),
      bytes: Math.min(CHECKPOINT_BYTES_MAX, logBytesMax * CHECKPOINT_FRACTION, batchBytes),
    },
    // The member's internal requests need slots too.
    requestsMax: withHeadroom(config.maxRequestsInFlight) + INTERNAL_REQUESTS_MAX,
    requestBytesMax: Math.min(REQUEST_BYTES_MAX, memoryShares.queue),
    largeWrites: LARGE_WRITE_LIMITS,
    requestTimeoutMs: REQUEST_TIMEOUT_BASE_MS + 2 * config.electionTimeoutMs,
    electionTimeoutMs: config.electionTimeoutMs,
    removalGraceMs: REMOVED_MEMBER_GRACE_MS,
    inboxMax: INBOX_MESSAGES_MAX,
  }
}

/** The sizes of log segments and of LevelDB's write buffer. These files are deleted only as a whole, so they are smaller on a small disk. */
export function fileSizesOf(
  config: Config,
  diskBytes: number,
): Pick<DatabaseOptions, 'segmentBytes' | 'writeBufferBytes'> {
  const retentionBytes = retentionShareOf(diskBytes, config.quotaBackendBytes)
  return {
    segmentBytes: Math.ceil(Math.min(SEGMENT_BYTES, retentionBytes * SEGMENT_FRACTION)),
    writeBufferBytes: Math.ceil(Math.min(WRITE_BUFFER_BYTES, retentionBytes * WRITE_BUFFER_FRACTION)),
  }
}

/** Settings of the store, which reads old events from `disk`. */
export function storeSettings(config: Config, disk: HistoryReader, diskBytes: number): StoreOptions {
  const eventsBytesMax = Math.min(config.eventHistoryBytes, retentionShareOf(diskBytes, config.quotaBackendBytes))
  return {
    history: { ...HISTORY_LIMITS_DEFAULT, eventsMax: config.eventHistory, eventsBytesMax },
    watchersMax: withHeadroom(config.maxWatchers),
    historyReader: disk,
  }
}
