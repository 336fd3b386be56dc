/** Lets one caller at a time wait for an exact applied index. The states of members can be compared only at the same index. */

/**
 * `isExact` is false if the state has passed the index, or another caller replaced this one. The callback must be fast, and must not write.
 */
export type OnIndexReached = (isExact: boolean) => void

export class AwaitedIndex {
  #awaited: { readonly index: number; readonly reached: OnIndexReached } | undefined

  /** @returns A function that cancels the wait. */
  wait(index: number, onReached: OnIndexReached, appliedIndex: number): () => void {
    const awaited = { index, reached: onReached }
    this.#awaited?.reached(false)
    this.#awaited = awaited
    this.onApplied(appliedIndex)
    return () => {
      if (this.#awaited === awaited) this.#awaited = undefined
    }
  }

  onApplied(appliedIndex: number): void {
    const awaited = this.#awaited
    if (awaited === undefined || awaited.index > appliedIndex) return
    this.#awaited = undefined
    awaited.reached(awaited.index === appliedIndex)
  }
}
