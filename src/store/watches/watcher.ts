/**
 * A watcher: what it asks for, where it stands, and why it ends. Types only.
 *
 * Leaves to others: live delivery (`watch.ts`), events of the past (`watch-catchup.ts`).
 */
import type { Event } from '../events/event.ts'
import type { History } from '../events/history.ts'
import type { Keyspace } from '../tree/keyspace.ts'

/** Why a watcher ended without its client asking for it. */
export type WatchEnd =
  /** Its sink took nothing though it was asked (`ready`). */
  | 'overflow'
  /** It was catching up and the events it still needed left the window, or its index was passed over. */
  | 'cleared'
  /** The disk could not be read for it. */
  | 'failed'
  /** The store shuts down. */
  | 'closed'

/** What a watcher asks for, and where its events go. */
export interface WatchRequest {
  /** Canonical path; need not exist. */
  readonly path: string
  /** Further paths. An event that concerns several of them comes once. */
  readonly morePaths?: readonly string[]
  readonly recursive: boolean
  /** False: one event, then the watcher is gone without `closed`. */
  readonly stream: boolean
  /** `waitIndex`: events with this store index or a later one. 0: what happens from now on. */
  readonly since: number | bigint
  /**
   * Takes an event; called in order, each event once, while it is being applied, never before `watch` returned. Must
   * not throw and must be quick.
   *
   * False, for a stream only: it could not be taken now. The watcher goes back into the past, as far as this event, and
   * catches up from there, with the rules of looking back. It closes with 'overflow' when the sink takes nothing although
   * it was ready.
   */
  deliver(event: Event): boolean
  /** The watcher ended and not by `cancel`. At most once, and nothing follows. */
  closed(reason: WatchEnd): void
  /**
   * Asked while catching up, before every piece of at most 64 events: undefined when the sink can take one, else a
   * promise for that moment. Without it the sink counts as ready. Whoever waits here costs a cursor and nothing else.
   */
  ready?(): Promise<void> | undefined
  /** It was catching up, and has reached the present. */
  joined?(): void
}

/** One registered watcher. */
export interface Watcher {
  /** Ends it; `closed` is not called. Safe to call again, or late. */
  cancel(): void
  /** The store index up to which it has got all events. Not to be asked while one is being delivered. */
  position(): number
}

/** What a hub needs from the state it serves. */
export interface WatchSource {
  readonly storeIndex: number
  readonly tree: Pick<Keyspace, 'find'>
  readonly history: History
}

/** A segment of the paths that are watched. */
export interface WatchPoint {
  readonly parent: WatchPoint | undefined
  readonly name: string
  children: Map<string, WatchPoint> | undefined
  exact: Set<LiveWatcher> | undefined
  recursive: Set<LiveWatcher> | undefined
}

/** A watcher as hub and catch-up see it. */
export interface LiveWatcher extends Watcher {
  readonly request: WatchRequest
  /** The least store index it still wants. Rises past every event it got, so that none comes twice. */
  nextIndex: number
  /** Where it hangs, one for each path; undefined while it catches up and once it ended. */
  points: readonly WatchPoint[] | undefined
  ended: boolean
}
