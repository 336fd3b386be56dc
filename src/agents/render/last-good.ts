/**
 * The keys with which a file or an environment last worked, and when they stand in for those of the store.
 *
 * They do at a start while the store is away, if there is a cache. And they do for a path that the store has lost: it is missing, and nobody
 * was seen to delete it.
 */

import { isForbidden } from '../../client/errors.ts'
import { messageOf } from '../../platform/coded-error.ts'
import type { AgentLog } from '../log.ts'
import type { StateCache } from '../state-cache.ts'
import { CACHE_FALLBACK_MS } from '../state-cache.ts'
import type { Snapshot } from './feed.ts'
import { type Keys, snapshotsOf } from './keys.ts'

export class LastGood {
  readonly #log: AgentLog
  readonly #cache: StateCache | undefined
  #isPatient = true
  #isTrusted = true
  /** Counts up when what waits for the cache has turned out bad. */
  #doubts = 0
  /** By reader and paths, as are the next two. */
  readonly #kept = new Map<string, readonly Snapshot[]>()
  /** Those that have had an answer of the store. */
  readonly #answered = new Set<string>()
  readonly #standingIn = new Set<string>()
  readonly #lostPaths = new Set<string>()

  constructor(log: AgentLog, cache?: StateCache) {
    this.#log = log
    this.#cache = cache
  }

  /** Whether any reader has other keys than the store. */
  get isInUse(): boolean {
    return this.#standingIn.size > 0
  }

  /** Calls `look` when a start has waited long enough for the store. Returns what cancels that. */
  afterPatience(reader: string, paths: readonly string[], look: () => void): () => void {
    if (this.#cache === undefined) return () => {}
    const timer = setTimeout(() => {
      this.#isPatient = false
      if (!this.#answered.has(nameOf(reader, paths))) look()
    }, CACHE_FALLBACK_MS)
    return () => clearTimeout(timer)
  }

  /** As `snapshotsOf`. */
  read(reader: string, keys: Keys, paths: readonly string[]): readonly Snapshot[] | undefined {
    const name = nameOf(reader, paths)
    const good = this.#kept.get(name) ?? this.#cache?.get<readonly Snapshot[]>(name)
    const cached = this.#answered.has(name) ? undefined : good
    let now: readonly Snapshot[] | undefined
    try {
      now = snapshotsOf(keys, paths)
      if (now === undefined && (cached === undefined || this.#isPatient)) return undefined
    } catch (error) {
      // Or the next start in an outage would get what the store has refused.
      if (isForbidden(error)) this.#cache?.set(name, undefined)
      if (cached === undefined || isForbidden(error)) throw error
      if (!this.#standingIn.has(name)) this.#log.warn({ reason: messageOf(error) }, 'cannot read the keys')
    }
    this.#standingIn.add(name)
    if (now === undefined) {
      this.#cache?.logUse()
      return cached
    }
    this.#answered.add(name)
    const chosen = now.map((snapshot, at) => this.#choose(paths[at] as string, snapshot, good?.[at]))
    if (chosen.every((snapshot, at) => snapshot === now[at])) this.#standingIn.delete(name)
    return chosen
  }

  /** These have worked. @param trialMs They replace others in the cache only after so long: they may yet end the program, and us with it. */
  keep(reader: string, paths: readonly string[], snapshots: readonly Snapshot[], trialMs = 0): void {
    const name = nameOf(reader, paths)
    const cache = this.#cache
    this.#kept.set(name, snapshots)
    if (cache === undefined || !this.#answered.has(name) || !this.#isTrusted) return
    const doubts = this.#doubts
    if (trialMs === 0 || cache.get(name) === undefined) cache.set(name, snapshots)
    else setTimeout(() => doubts === this.#doubts && cache.set(name, snapshots), trialMs).unref()
  }

  /** While the keys in use are on trial, the cache keeps the ones before. */
  trust(isGood: boolean): void {
    if (isGood === this.#isTrusted) return
    this.#isTrusted = isGood
    this.doubt()
    for (const [name, snapshots] of isGood ? this.#kept : [])
      if (this.#answered.has(name)) this.#cache?.set(name, snapshots)
  }

  /** What has not passed its `trialMs` yet never reaches the cache. */
  doubt(): void {
    this.#doubts += 1
  }

  /** The readers are others from now on. Each that stays will read again. */
  rearrange(): void {
    this.#standingIn.clear()
  }

  #choose(path: string, now: Snapshot, good: Snapshot | undefined): Snapshot {
    const isGone = now.missing || (path === '/' && now.values.size === 0)
    if (!isGone) this.#lostPaths.delete(path)
    if (!isGone || good === undefined || good.values.size === 0) return now
    if (this.#lostPaths.has(path)) return good
    if (now.isReread !== true && now.index >= good.index) return now
    this.#lostPaths.add(path)
    this.#log.warn(
      { path },
      `the store came back without ${path}: keeping its last keys. Restore them, or run "muster mkdir ${path}" if it is meant to be empty`,
    )
    return good
  }
}

function nameOf(reader: string, paths: readonly string[]): string {
  return JSON.stringify([reader, paths])
}
