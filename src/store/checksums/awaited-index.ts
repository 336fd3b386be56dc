/** Who waits for the state at one applied index, since states of members can be compared only at an equal one. One may wait at a time. */

/** Not exact: the state has passed that index, or somebody else waits now. Must be quick and write nothing. */
export type Reached = (isExact: boolean) => void

export class AwaitedIndex {
  #awaited: { readonly index: number; readonly reached: Reached } | undefined

  /** @returns Ends the waiting. */
  wait(index: number, reached: Reached, appliedIndex: number): () => void {
    const awaited = { index, reached }
    this.#awaited?.reached(false)
    this.#awaited = awaited
    this.applied(appliedIndex)
    return () => {
      if (this.#awaited === awaited) this.#awaited = undefined
    }
  }

  applied(appliedIndex: number): void {
    const awaited = this.#awaited
    if (awaited === undefined || awaited.index > appliedIndex) return
    this.#awaited = undefined
    awaited.reached(awaited.index === appliedIndex)
  }
}
