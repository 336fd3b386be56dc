/**
 * A service all of whose instances renew in time.
 *
 * Owns: knowing that nothing has changed, without looking at its instances. A renewal only puts a deadline later, so none can be overdue
 * before the earliest one that was seen. Only then are the deadlines read again.
 */
import { META_NAME } from '../../catalog/layouts/services.ts'
import type { Node } from '../../store/tree/node.ts'

/** A key may also be written again with a shorter TTL, which shows after this time. */
const TRUSTED_MS_MAX = 5_000

export class Calm {
  /** No address had an earlier one when they were last read. */
  earliestDeadlineMs = 0
  /** A removal replaces the node of a directory, and a new key makes it larger. */
  readonly #shape: readonly unknown[]
  readonly #marginMs: number
  /** Of the address that was written last. */
  #createdIndex: number | undefined
  #untilMs = 0

  /** @param marginMs An instance with less left may be overdue. */
  constructor(directory: Node, marginMs: number) {
    this.#shape = shapeOf(directory)
    this.#marginMs = marginMs
  }

  lasts(directory: Node, clockMs: number): boolean {
    if (!shapeOf(directory).every((part, at) => part === this.#shape[at])) return false
    if (clockMs < this.#untilMs) return true
    let earliestMs = Number.POSITIVE_INFINITY
    let newest = 0
    for (const { deadlineMs, createdIndex } of directory.children?.values() ?? []) {
      if (deadlineMs !== 0) earliestMs = Math.min(earliestMs, deadlineMs)
      newest = Math.max(newest, createdIndex)
    }
    this.#createdIndex ??= newest
    this.earliestDeadlineMs = earliestMs
    this.#untilMs = Math.min(earliestMs - this.#marginMs, clockMs + TRUSTED_MS_MAX)
    return clockMs < this.#untilMs && newest === this.#createdIndex
  }
}

function shapeOf(directory: Node): readonly unknown[] {
  const records = directory.children?.get(META_NAME)
  return [directory, directory.children?.size, records, records?.children?.size]
}
