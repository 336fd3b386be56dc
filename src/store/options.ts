/**
 * The limits of one store, with their defaults.
 *
 * Owns: names, units and defaults. Leaves to others: flags (config), what happens at each limit (where it is used).
 */
import type { HistoryReader } from './ports.ts'

/** How many events are kept for watchers that look back. All four bounds hold at once. */
export interface HistoryLimits {
  /** Events that can be looked back to, exact by count. 1,000 gives etcd's window. */
  readonly eventsMax: number
  /** Bytes of the events on disk, with their values; the oldest blocks go, whole. */
  readonly eventsBytesMax: number
  /** Events kept in memory as well. */
  readonly memoryEventsMax: number
  /** Rough bytes of those. */
  readonly memoryBytesMax: number
}

export const HISTORY_LIMITS_DEFAULT: HistoryLimits = {
  eventsMax: 100_000,
  eventsBytesMax: 64 * 1024 * 1024,
  memoryEventsMax: 4096,
  memoryBytesMax: 8 * 1024 * 1024,
}

/** Of the changes that people can read and take back (`isKept`). Those in the window of the watchers count too. */
export interface KeptBounds {
  readonly eventsMax: number
  readonly bytesMax: number
}

/** Half of the default window. So while most writes are of this kind, none has to be copied when it leaves the window. */
export function keptBoundsOf({ eventsBytesMax }: HistoryLimits): KeptBounds {
  return { eventsMax: HISTORY_LIMITS_DEFAULT.eventsMax / 2, bytesMax: eventsBytesMax / 2 }
}

/** Watchers at once, when nothing else is said. */
export const WATCHERS_MAX_DEFAULT = 100_000

export interface StoreOptions {
  /** Default `HISTORY_LIMITS_DEFAULT`. */
  readonly history?: HistoryLimits
  /** Watchers at once; one more is refused. Default `WATCHERS_MAX_DEFAULT`. */
  readonly watchersMax?: number
  /** Reads events that are on disk only. Without one, watchers can look back as far as memory goes. */
  readonly historyReader?: HistoryReader | undefined
  /**
   * Calls `act` once, in the next pass of the loop: watchers that catch up share passes with everybody else. Default
   * `setImmediate`; the simulator has a loop of its own.
   */
  readonly nextPass?: (act: () => void) => void
  /** Asked while a snapshot arrives, with the memory that its nodes take so far. False gives the snapshot up. Default: all fit. */
  readonly admitSnapshot?: (bytes: number) => boolean
}
