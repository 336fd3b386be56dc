/**
 * The sources of keys for templates: feeds that follow the store, or a fresh read for each attempt.
 *
 * Each attempt sees one consistent state, as far as the store supports that.
 */
import pMap from 'p-map'
import { NoStreams } from '../../client/watch/stream.ts'
import { type FeedSource, readSnapshot, type Snapshot, snapshotOf } from './feed.ts'
import type { PathWatcher } from './follower.ts'

/** The most concurrent reads. With more, a read could time out while it waits for a connection. */
const READS_AT_ONCE = 16
/** A stream waits for the store indefinitely, but a single read must time out. */
const CONSISTENT_READ_MS_MAX = 30_000

export interface KeySource {
  /** Called before each attempt. Never rejects. */
  prepare(paths: readonly string[], signal: AbortSignal): Promise<void>
  /** Returns undefined if the path has not been read yet. @throws the error that prevents reading it. */
  snapshot(path: string): Snapshot | undefined
  /** A consumer uses this snapshot from the cache, because `snapshot` has none. */
  noteCached?(path: string, snapshot: Snapshot): void
}

/** Sits between the followed keys and their consumer. It decides which version of the keys the consumer gets, and when. */
export interface RolloutGate {
  /** Returns the source from which the consumer must read its keys. Call this again when the paths change. */
  attach(follower: PathWatcher, paths: readonly string[], consumer: KeyConsumer): KeySource
}

export interface KeyConsumer {
  /**
   * Applies the keys now. Resolves when the program has them, or `problem` has the reason why not. @param isOnTrial A rollout is trying
   * these keys. If there is a problem, the old keys will be applied next.
   */
  refresh(isOnTrial?: boolean): Promise<void>
  readonly problem: string | undefined
  /** The template resource that has the problem, with the code of its error. */
  readonly failedTemplate?: { readonly name: string; readonly code: string | undefined } | undefined
  /** A change is reloaded without a `check_cmd`. */
  readonly reloadsUnchecked?: boolean
  /** Keeps the keys for a start without the store. In a group, only the group's last good version is trusted. */
  readonly fallback: { setTrusted(isTrusted: boolean): void }
}

export class FollowedKeys implements KeySource {
  readonly #follower: PathWatcher

  constructor(follower: PathWatcher) {
    this.#follower = follower
  }

  async prepare(paths: readonly string[], signal: AbortSignal): Promise<void> {
    for (const path of paths) await this.#follower.feedOf(path)?.catchUp(signal)
  }

  snapshot(path: string): Snapshot | undefined {
    return this.#follower.feedOf(path)?.snapshot()
  }
}

export class FetchedKeys implements KeySource {
  readonly #source: FeedSource
  readonly #snapshots = new Map<string, Snapshot>()
  readonly #errors = new Map<string, unknown>()

  constructor(source: FeedSource) {
    this.#source = source
  }

  /** Errors are thrown later, by `snapshot`. */
  async prepare(paths: readonly string[], signal: AbortSignal): Promise<void> {
    this.#snapshots.clear()
    this.#errors.clear()
    const read = (path: string): Promise<unknown> =>
      readSnapshot(this.#source, path, signal).then(
        (snapshot) => this.#snapshots.set(path, snapshot),
        (error: unknown) => this.#errors.set(path, error),
      )
    await pMap(paths, read, { concurrency: READS_AT_ONCE })
    // A transaction may have been applied between two of the reads.
    if (new Set([...this.#snapshots.values()].map(({ index }) => index)).size > 1) await this.#readConsistently(signal)
  }

  snapshot(path: string): Snapshot | undefined {
    if (this.#errors.has(path)) throw this.#errors.get(path)
    return this.#snapshots.get(path)
  }

  async #readConsistently(signal: AbortSignal): Promise<void> {
    const paths = [...this.#snapshots.keys()]
    try {
      const combinedSignal = AbortSignal.any([signal, AbortSignal.timeout(CONSISTENT_READ_MS_MAX)])
      for await (const views of this.#source.followTogether(paths, { quorum: true, signal: combinedSignal })) {
        if ([...views.values()].some(({ isPartial }) => isPartial)) continue
        for (const [path, view] of views) this.#snapshots.set(path, snapshotOf(path, view))
        return
      }
      combinedSignal.throwIfAborted()
    } catch (error) {
      if (!(error instanceof NoStreams)) for (const path of paths) this.#errors.set(path, error)
    }
  }
}

/** Returns one snapshot for each path, or undefined while any has not been read. @throws as `KeySource.snapshot`. */
export function snapshotsOf(keys: KeySource, paths: readonly string[]): readonly Snapshot[] | undefined {
  const snapshots = paths.map((path) => keys.snapshot(path))
  return snapshots.every((snapshot) => snapshot !== undefined) ? snapshots : undefined
}
