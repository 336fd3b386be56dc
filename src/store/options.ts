/**
 * The options and limits of a store, with their defaults.
 */
import type { HistoryReader } from './ports.ts'

/** How many events are kept for watches that start at a past index. All four limits apply at once. */
export interface HistoryLimits {
  /** The exact number of past events that watchers can read. 1,000 gives etcd's window. */
  readonly eventsMax: number
  /** Bytes of the events on disk, with their values. The oldest blocks are dropped whole. */
  readonly eventsBytesMax: number
  /** Events kept in memory as well. */
  readonly memoryEventsMax: number
  /** The approximate size of the events in memory. */
  readonly memoryBytesMax: number
}

export const HISTORY_LIMITS_DEFAULT: HistoryLimits = {
  eventsMax: 100_000,
  eventsBytesMax: 64 * 1024 * 1024,
  memoryEventsMax: 4096,
  memoryBytesMax: 8 * 1024 * 1024,
}

/**
 * Limits for the retained events: the changes that users can list and revert (`isRetained`). Retained events that watchers can still read
 * count too.
 */
export interface RetentionBounds {
  readonly eventsMax: number
  readonly bytesMax: number
}

/**
 * Allows half as many events as watchers can read by default. So while most events are retained, none has to be copied when it leaves the
 * watch history.
 */
export function retentionBoundsOf({ eventsBytesMax }: HistoryLimits): RetentionBounds {
  return { eventsMax: HISTORY_LIMITS_DEFAULT.eventsMax / 2, bytesMax: eventsBytesMax / 2 }
}

/** The default limit on concurrent watchers. */
export const WATCHERS_MAX_DEFAULT = 100_000

export interface StoreOptions {
  /** Default `HISTORY_LIMITS_DEFAULT`. */
  readonly history?: HistoryLimits
  /** The limit on concurrent watchers. Default `WATCHERS_MAX_DEFAULT`. */
  readonly watchersMax?: number
  /** Reads events that are only on disk. Without it, watchers can read only the events in memory. */
  readonly historyReader?: HistoryReader | undefined
  /**
   * Calls `callback` once, in the next event loop pass, so that watchers that catch up do not block other work. Defaults to `setImmediate`.
   * The simulator has its own loop.
   */
  readonly nextPass?: (callback: () => void) => void
  /** Called while a snapshot arrives, with the memory that its nodes take so far. Returning false aborts it. By default all are accepted. */
  readonly admitSnapshot?: (bytes: number) => boolean
}
