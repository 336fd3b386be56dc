/**
 * Keeps keys with a TTL alive at the target for as long as they are refreshed at the source.
 *
 * A refresh (`refresh=true`) creates no event, so the copy would expire while the original lives on. So each key is read again when half of
 * its TTL has passed.
 *
 * A check must not undo a concurrent change. So code that writes or removes a key first calls `track` or `forget`, and then awaits
 * `pendingRefresh`.
 */
import { pause } from '../../platform/backoff.ts'
import type { TreeNode } from './tree.ts'
import { WorkerPool } from './worker-pool.ts'

/**
 * The most keys that are tracked. Each costs about 200 bytes, and two requests per half TTL. Further keys are refreshed only by a copy
 * pass.
 */
const TTL_KEYS_MAX = 250_000
const SCAN_INTERVAL_MS = 200
/** The minimum time between two checks of a key. */
const CHECK_INTERVAL_MS_MIN = 400
const CONCURRENCY_MAX = 32
/** A check that is late by more than this fraction of the TTL is reported. */
const LATE_FRACTION = 0.25

/** The operations that the keeper uses to check and refresh a key. */
export interface TtlKeeperCallbacks {
  /** Reads the node at the source. Returns undefined if it is gone. @throws an error that ends the transfer. */
  lookUp(path: string, signal: AbortSignal): Promise<TreeNode | undefined>
  /** Sets the remaining TTL of the target's node, or recreates the node if it has expired. @throws as `lookUp`. */
  refresh(node: TreeNode, ttlSeconds: number): Promise<void>
  /** Called with the number of late checks so far. */
  onLate(count: number): void
}

/** The last known state of a key. Each update creates a new object, so that a check can detect a concurrent change. */
interface TrackedKey {
  readonly ttlMs: number
  /** The time of the next check, by `performance.now()`. */
  readonly checkAtMs: number
}

/** A check in progress. */
interface TtlCheck {
  /** The refresh at the target. Undefined until the source has responded. */
  refreshing: Promise<void> | undefined
}

/** Tracks the keys with a TTL, by their path at the target. */
export class TtlKeeper {
  readonly #tracked = new Map<string, TrackedKey>()
  readonly #checks = new Map<string, TtlCheck>()
  readonly #keysMax: number
  #untrackedCount = 0
  #lateCount = 0

  constructor(keysMax = TTL_KEYS_MAX) {
    this.#keysMax = keysMax
  }

  get size(): number {
    return this.#tracked.size
  }

  /** The number of keys that were not tracked because of the limit. */
  get untrackedCount(): number {
    return this.#untrackedCount
  }

  /** Tracks a key that expires in `ttlSeconds` unless it is refreshed. */
  track(path: string, ttlSeconds: number): void {
    if (this.#tracked.size >= this.#keysMax && !this.#tracked.has(path)) {
      this.#untrackedCount += 1
      return
    }
    const ttlMs = ttlSeconds * 1000
    this.#tracked.set(path, { ttlMs, checkAtMs: performance.now() + Math.max(CHECK_INTERVAL_MS_MIN, ttlMs / 2) })
  }

  /** Stops tracking a key that was removed or made permanent. */
  forget(path: string): void {
    if (this.#tracked.size > 0) this.#tracked.delete(path)
  }

  /** The refresh to await before the key is written or removed, if any. After `track` or `forget`, a running check starts no new refresh. */
  pendingRefresh(path: string): Promise<void> | undefined {
    return this.#checks.size === 0 ? undefined : this.#checks.get(path)?.refreshing
  }

  /** Call this before a directory is removed. It stops running checks from refreshing keys below it. */
  async forgetBelow(directory: string): Promise<void> {
    const prefix = directory === '/' ? '/' : `${directory}/`
    const refreshes: (Promise<void> | undefined)[] = []
    for (const [path, { refreshing }] of this.#checks) {
      if (!path.startsWith(prefix)) continue
      this.forget(path)
      refreshes.push(refreshing)
    }
    await Promise.all(refreshes)
  }

  /** Checks and refreshes keys until the signal aborts. @throws the errors of the callbacks. */
  async run(callbacks: TtlKeeperCallbacks, signal: AbortSignal): Promise<void> {
    const workers = new WorkerPool(CONCURRENCY_MAX)
    try {
      while (!signal.aborted) {
        workers.throwIfFailed()
        for (const [path, tracked] of this.#dueKeys()) {
          if (signal.aborted) break
          await workers.add(() => this.#checkKey(path, tracked, callbacks, signal))
        }
        await pause(SCAN_INTERVAL_MS, signal)
      }
    } catch (error) {
      if (!signal.aborted) throw error
    } finally {
      await workers.waitUntilIdle()
    }
  }

  /** The keys that are due for a check, the most overdue first. */
  #dueKeys(): readonly (readonly [string, TrackedKey])[] {
    const nowMs = performance.now()
    const due: [string, TrackedKey][] = []
    for (const [path, tracked] of this.#tracked) {
      if (tracked.checkAtMs <= nowMs && !this.#checks.has(path)) due.push([path, tracked])
    }
    return due.sort(([, a], [, b]) => a.checkAtMs - b.checkAtMs)
  }

  async #checkKey(
    path: string,
    tracked: TrackedKey,
    callbacks: TtlKeeperCallbacks,
    signal: AbortSignal,
  ): Promise<void> {
    // The key may have changed while this task waited for a worker.
    if (signal.aborted || this.#tracked.get(path) !== tracked) return
    if (performance.now() - tracked.checkAtMs > tracked.ttlMs * LATE_FRACTION) {
      this.#lateCount += 1
      callbacks.onLate(this.#lateCount)
    }
    const check: TtlCheck = { refreshing: undefined }
    this.#checks.set(path, check)
    try {
      const node = await callbacks.lookUp(path, signal)
      if (signal.aborted || this.#tracked.get(path) !== tracked) return
      if (node?.ttlSeconds === undefined || node.ttlSeconds <= 0) {
        this.forget(path)
        return
      }
      // Callers of `pendingRefresh` only wait for the refresh. Its error is thrown here instead.
      const refreshing = callbacks.refresh(node, node.ttlSeconds)
      check.refreshing = refreshing.catch(() => undefined)
      await refreshing
      if (this.#tracked.get(path) === tracked) this.track(path, node.ttlSeconds)
    } finally {
      this.#checks.delete(path)
    }
  }
}
