/**
 * The types for watch requests and watchers. `watch.ts` delivers live events, and `watch-catchup.ts` past events.
 */
import type { Event } from '../events/event.ts'
import type { EventHistory } from '../events/history.ts'
import type { Keyspace } from '../tree/keyspace.ts'

/** Why a watcher ended without being cancelled. */
export type WatchEnd =
  /** Its sink reported that it was ready, but accepted no event. */
  | 'overflow'
  /** It was catching up and the events that it needed were dropped from the history, or its index was skipped. */
  | 'cleared'
  /** The disk could not be read for it. */
  | 'failed'
  /** The store shuts down. */
  | 'closed'

/** The keys to watch, and the callbacks (the *sink*) that receive the events. */
export interface WatchRequest {
  /** Canonical path; need not exist. */
  readonly path: string
  /** Further paths. An event that concerns several of them comes once. */
  readonly morePaths?: readonly string[]
  readonly recursive: boolean
  /** Hidden names, such as `_meta`, that do not hide a key from this watch. It must be recursive. */
  readonly hiddenNames?: readonly string[] | undefined
  /** If false, the watcher receives one event and then ends, without a call of `onClosed`. */
  readonly stream: boolean
  /** `waitIndex`: events with this store index or a later one. 0: what happens from now on. */
  readonly since: number | bigint
  /**
   * Receives an event. It is called in order, once per event, and never before `watch` has returned. It must be fast, and must not throw.
   *
   * A stream may return false if it cannot accept the event now. The watcher then catches up from this event, like a watch from a past
   * index. It closes with 'overflow' if the sink accepts nothing although it was ready.
   */
  deliver(event: Event): boolean
  /** Called when the watcher ends for a reason other than `cancel`. It is called at most once, and no event follows. */
  onClosed(reason: WatchEnd): void
  /**
   * Called while catching up, before each batch of at most 64 events. Returns undefined if the sink can accept a batch, otherwise a promise
   * that resolves when it can. Without it the sink is always ready. A waiting watcher costs only its cursor.
   */
  whenReady?(): Promise<void> | undefined
  /** Called when the watcher has caught up, and receives live events. */
  onCaughtUp?(): void
}

/** One registered watcher. */
export interface Watcher {
  /** Ends the watcher without calling `onClosed`. It is safe to call this after the watcher has ended. */
  cancel(): void
  /** The store index up to which the watcher has received all events. Do not call it during a delivery. */
  position(): number
}

/** The parts of the state machine that the watch hub reads. */
export interface WatchSource {
  readonly storeIndex: number
  readonly tree: Pick<Keyspace, 'find'>
  readonly history: EventHistory
}

/** A node in the trie of watched paths, for one path segment. */
export interface WatchTrieNode {
  readonly parent: WatchTrieNode | undefined
  readonly name: string
  children: Map<string, WatchTrieNode> | undefined
  /** The non-recursive watchers of this path. */
  exact: Set<LiveWatcher> | undefined
  /** The watchers of this path and of all keys below it. */
  recursive: Set<LiveWatcher> | undefined
  /** The recursive watchers that have `hiddenNames`, so that an event on a hidden key need not visit all others. */
  withHiddenNames: Set<LiveWatcher> | undefined
}

/** A watcher as hub and catch-up see it. */
export interface LiveWatcher extends Watcher {
  readonly request: WatchRequest
  /** The lowest store index that it still needs. It rises past every delivered event, so that none is delivered twice. */
  nextIndex: number
  /** Its trie nodes, one for each path. Undefined while it catches up, and once it has ended. */
  trieNodes: readonly WatchTrieNode[] | undefined
  ended: boolean
}
