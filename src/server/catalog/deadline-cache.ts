/**
 * Caches the earliest deadline of a service whose instances all renew on time, so that scans can skip the service.
 *
 * A renewal only moves a deadline later, so no instance can become overdue before the earliest deadline seen. The deadlines are read again
 * only then.
 */
import { META_NAME } from '../../catalog/layouts/services.ts'
import type { Node } from '../../store/tree/node.ts'

/** A key may also be rewritten with a shorter TTL. That is noticed after at most this time. */
const CACHE_MS_MAX = 5_000

export class DeadlineCache {
  /** The earliest deadline of any address key (the key that holds an instance's address) at the last read. */
  earliestDeadlineMs = 0
  /** Detects added and removed keys: a removal replaces the directory's node, and a new key increases its size. */
  readonly #fingerprint: readonly unknown[]
  readonly #marginMs: number
  /** The created index of the newest address key. */
  #createdIndex: number | undefined
  #validUntilMs = 0

  /** @param marginMs An instance with less TTL remaining may be overdue. */
  constructor(directory: Node, marginMs: number) {
    this.#fingerprint = fingerprintOf(directory)
    this.#marginMs = marginMs
  }

  isStillValid(directory: Node, clockMs: number): boolean {
    if (!fingerprintOf(directory).every((part, at) => part === this.#fingerprint[at])) return false
    if (clockMs < this.#validUntilMs) return true
    let earliestMs = Number.POSITIVE_INFINITY
    let newest = 0
    for (const { deadlineMs, createdIndex } of directory.children?.values() ?? []) {
      if (deadlineMs !== 0) earliestMs = Math.min(earliestMs, deadlineMs)
      newest = Math.max(newest, createdIndex)
    }
    this.#createdIndex ??= newest
    this.earliestDeadlineMs = earliestMs
    this.#validUntilMs = Math.min(earliestMs - this.#marginMs, clockMs + CACHE_MS_MAX)
    return clockMs < this.#validUntilMs && newest === this.#createdIndex
  }
}

function fingerprintOf(directory: Node): readonly unknown[] {
  const records = directory.children?.get(META_NAME)
  return [directory, directory.children?.size, records, records?.children?.size]
}
