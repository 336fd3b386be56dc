/**
 * Keeps the keys with which a file or an environment last worked, as a fallback for the store's keys.
 *
 * They are used in two cases: at a start while the store is unreachable, if there is a cache; and for a path that the store has lost, which
 * is missing although no delete was seen.
 */

import { isForbidden } from '../../client/errors.ts'
import { messageOf } from '../../platform/coded-error.ts'
import type { AgentLog } from '../log.ts'
import type { StateCache } from '../state-cache.ts'
import { CACHE_FALLBACK_MS } from '../state-cache.ts'
import type { Snapshot } from './feed.ts'
import { type KeySource, snapshotsOf } from './key-source.ts'

export class FallbackKeys {
  readonly #log: AgentLog
  readonly #cache: StateCache | undefined
  #inGracePeriod = true
  #isTrusted = true
  /** Incremented to cancel delayed cache writes, when their keys have turned out to be bad. */
  #generation = 0
  /** Keyed by `nameOf(consumer, paths)`, like the next two sets. */
  readonly #fallback = new Map<string, readonly Snapshot[]>()
  /** The consumers that have received their keys from the store at least once. */
  readonly #readFromStore = new Set<string>()
  readonly #usingFallback = new Set<string>()
  readonly #lostPaths = new Set<string>()

  constructor(log: AgentLog, cache?: StateCache) {
    this.#log = log
    this.#cache = cache
  }

  /** Whether any consumer is using fallback keys. */
  get isInUse(): boolean {
    return this.#usingFallback.size > 0
  }

  /** Calls `callback` when a starting agent has waited long enough for the store. Returns a function that cancels the call. */
  afterGracePeriod(consumer: string, paths: readonly string[], callback: () => void): () => void {
    if (this.#cache === undefined) return () => {}
    const timer = setTimeout(() => {
      this.#inGracePeriod = false
      if (!this.#readFromStore.has(nameOf(consumer, paths))) callback()
    }, CACHE_FALLBACK_MS)
    return () => clearTimeout(timer)
  }

  /** Like `snapshotsOf`, but falls back to the last good keys. */
  read(consumer: string, keys: KeySource, paths: readonly string[]): readonly Snapshot[] | undefined {
    const name = nameOf(consumer, paths)
    const good = this.#fallback.get(name) ?? this.#cache?.get<readonly Snapshot[]>(name)
    const cached = this.#readFromStore.has(name) ? undefined : good
    let current: readonly Snapshot[] | undefined
    try {
      current = snapshotsOf(keys, paths)
      if (current === undefined && (cached === undefined || this.#inGracePeriod)) return undefined
    } catch (error) {
      // Otherwise the next start during an outage would get keys to which the store has denied access.
      if (isForbidden(error)) this.#cache?.set(name, undefined)
      if (cached === undefined || isForbidden(error)) throw error
      if (!this.#usingFallback.has(name)) this.#log.warn({ reason: messageOf(error) }, 'cannot read the keys')
    }
    this.#usingFallback.add(name)
    if (current === undefined) {
      this.#cache?.logFallbackOnce()
      for (const [at, snapshot] of cached?.entries() ?? []) keys.noteCached?.(paths[at] as string, snapshot)
      return cached
    }
    this.#readFromStore.add(name)
    const chosen = current.map((snapshot, at) => this.#choose(paths[at] as string, snapshot, good?.[at]))
    if (chosen.every((snapshot, at) => snapshot === current[at])) this.#usingFallback.delete(name)
    return chosen
  }

  /**
   * Records keys that have worked. @param trialMs They replace the cached keys only after this time, because they may still crash the
   * program, and the agent with it.
   */
  recordGood(consumer: string, paths: readonly string[], snapshots: readonly Snapshot[], trialMs = 0): void {
    const name = nameOf(consumer, paths)
    const cache = this.#cache
    this.#fallback.set(name, snapshots)
    if (cache === undefined || !this.#readFromStore.has(name) || !this.#isTrusted) return
    const generation = this.#generation
    if (trialMs === 0 || cache.get(name) === undefined) cache.set(name, snapshots)
    else setTimeout(() => generation === this.#generation && cache.set(name, snapshots), trialMs).unref()
  }

  /** Pass false while a rollout is trying unconfirmed keys. The cache then keeps the previous ones. */
  setTrusted(isTrusted: boolean): void {
    if (isTrusted === this.#isTrusted) return
    this.#isTrusted = isTrusted
    this.discardPending()
    for (const [name, snapshots] of isTrusted ? this.#fallback : [])
      if (this.#readFromStore.has(name)) this.#cache?.set(name, snapshots)
  }

  /** Cancels the cache writes of keys whose `trialMs` has not passed yet. */
  discardPending(): void {
    this.#generation += 1
  }

  /** Call this when the set of consumers changes. Each remaining consumer will read again. */
  resetConsumers(): void {
    this.#usingFallback.clear()
  }

  #choose(path: string, current: Snapshot, good: Snapshot | undefined): Snapshot {
    const isGone = current.missing || (path === '/' && current.values.size === 0)
    if (!isGone) this.#lostPaths.delete(path)
    if (!isGone || good === undefined || good.values.size === 0) return current
    if (this.#lostPaths.has(path)) return good
    if (current.isReread !== true && current.index >= good.index) return current
    this.#lostPaths.add(path)
    this.#log.warn(
      { path },
      `the store came back without ${path}: keeping its last keys. Restore them, or run "muster mkdir ${path}" if it is meant to be empty`,
    )
    return good
  }
}

function nameOf(consumer: string, paths: readonly string[]): string {
  return JSON.stringify([consumer, paths])
}
