/**
 * Where the keys of templates come from: feeds that follow the store, or a reading for each attempt.
 *
 * Owns: that what one attempt sees is of one moment, as far as the store can give that.
 */
import pMap from 'p-map'
import { NoStreams } from '../../client/watch/stream.ts'
import { type FeedSource, readOnce, type Snapshot, snapshotOf } from './feed.ts'
import type { Follower } from './follower.ts'

/** Keys that are read side by side: one that waits for its turn would run out of its time. */
const READS_AT_ONCE = 16
/** Following waits for a store for ever, and a single reading must not. Milliseconds. */
const TOGETHER_MS_MAX = 30_000

export interface Keys {
  /** Called before each attempt. Never rejects. */
  prepare(paths: readonly string[], signal: AbortSignal): Promise<void>
  /** Undefined: not known yet. @throws what keeps it from being known. */
  snapshot(path: string): Snapshot | undefined
}

/** Decides which version of the followed keys an agent gets, and when. */
export interface Stager {
  /** Call it again when the paths change. */
  stage(follower: Follower, paths: readonly string[], user: KeysUser): Keys
}

export interface KeysUser {
  /** Acts on the keys now. Resolves when the program has them, or `problem` says why not. @param isOnTrial After a problem, the old keys will follow. */
  refresh(isOnTrial?: boolean): Promise<void>
  readonly problem: string | undefined
  /** The template resource that has the problem, with the code of its error. */
  readonly failedTemplate?: { readonly name: string; readonly code: string | undefined } | undefined
  readonly lastGood: { trust(isGood: boolean): void }
}

export class FollowedKeys implements Keys {
  readonly #follower: Follower

  constructor(follower: Follower) {
    this.#follower = follower
  }

  async prepare(paths: readonly string[], signal: AbortSignal): Promise<void> {
    for (const path of paths) await this.#follower.peek(path)?.catchUp(signal)
  }

  snapshot(path: string): Snapshot | undefined {
    return this.#follower.peek(path)?.snapshot()
  }
}

export class FetchedKeys implements Keys {
  readonly #source: FeedSource
  readonly #found = new Map<string, Snapshot>()
  readonly #problems = new Map<string, unknown>()

  constructor(source: FeedSource) {
    this.#source = source
  }

  /** What goes wrong is told by `snapshot`. */
  async prepare(paths: readonly string[], signal: AbortSignal): Promise<void> {
    this.#found.clear()
    this.#problems.clear()
    const read = (path: string): Promise<unknown> =>
      readOnce(this.#source, path, signal).then(
        (snapshot) => this.#found.set(path, snapshot),
        (error: unknown) => this.#problems.set(path, error),
      )
    await pMap(paths, read, { concurrency: READS_AT_ONCE })
    // A transaction may have come between two of the readings.
    if (new Set([...this.#found.values()].map(({ index }) => index)).size > 1) await this.#readTogether(signal)
  }

  snapshot(path: string): Snapshot | undefined {
    if (this.#problems.has(path)) throw this.#problems.get(path)
    return this.#found.get(path)
  }

  async #readTogether(signal: AbortSignal): Promise<void> {
    const paths = [...this.#found.keys()]
    try {
      const both = AbortSignal.any([signal, AbortSignal.timeout(TOGETHER_MS_MAX)])
      for await (const views of this.#source.followTogether(paths, { quorum: true, signal: both })) {
        if ([...views.values()].some(({ isPartial }) => isPartial)) continue
        for (const [path, view] of views) this.#found.set(path, snapshotOf(path, view))
        return
      }
      both.throwIfAborted()
    } catch (error) {
      if (!(error instanceof NoStreams)) for (const path of paths) this.#problems.set(path, error)
    }
  }
}

/** One for each path; undefined while any is not known. @throws as `Keys.snapshot`. */
export function snapshotsOf(keys: Keys, paths: readonly string[]): readonly Snapshot[] | undefined {
  const snapshots = paths.map((path) => keys.snapshot(path))
  return snapshots.every((snapshot) => snapshot !== undefined) ? snapshots : undefined
}
