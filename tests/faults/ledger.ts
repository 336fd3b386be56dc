/**
 * Records what clients have observed across all keys: the store index of each change, and the index that the store must have reached.
 *
 * Runs the checks that need no linearizability search. An index identifies one change, whichever client reports it. A write that starts
 * after another was acknowledged has a higher index, and a quorum read that starts then returns at least the acknowledged index. Also
 * collects the list of violations.
 */
export class Ledger {
  /** What was promised and not kept. A run without any has passed. */
  readonly problems: string[] = []
  /** Answered so far. */
  writes = 0
  readonly #changes = new Map<number, string>()
  /** The index of each write, once somebody saw it; 0 until then. */
  readonly #written = new Map<string, number>()
  #answeredIndex = 0
  #answeredMs = performance.now()
  #longestPauseMs = 0

  problem(text: string): void {
    this.problems.push(text)
    console.log(`PROBLEM ${text}`)
  }

  /** Someone is about to write this value, once: from now on it may be seen. */
  writing(key: string, value: string): void {
    this.#written.set(`${key}=${value}`, 0)
  }

  /** Someone saw this value, or with null that the key was removed, with the index of that change. */
  saw(who: string, key: string, value: string | null, index: number): void {
    const change = `${key}=${value}`
    const known = this.#changes.get(index)
    if (known === undefined) this.#changes.set(index, change)
    else if (known !== change) this.problem(`${who} saw ${change} with index ${index}, which is that of ${known}`)
    if (value === null) return
    const written = this.#written.get(change)
    if (written === undefined) this.problem(`${who} saw ${change}, which nobody wrote`)
    else if (written > 0 && written !== index) this.problem(`${who} saw ${change} with indexes ${written} and ${index}`)
    this.#written.set(change, index)
  }

  /** The indexes of all changes below a directory that anybody saw, up to this one, in order. */
  changesIn(directory: string, lastIndex: number): readonly number[] {
    return [...this.#changes]
      .filter(([index, change]) => index <= lastIndex && change.startsWith(`${directory}/`))
      .map(([index]) => index)
      .sort((a, b) => a - b)
  }

  /** The greatest index that any client knows to be there: take it before a request, and hand it to `isAfter`. */
  get answeredIndex(): number {
    return this.#answeredIndex
  }

  /** A write was answered. */
  wrote(who: string, index: number, answeredBefore: number): void {
    if (index <= answeredBefore) this.problem(`${who} has index ${index}, and ${answeredBefore} was answered before`)
    this.#answeredIndex = Math.max(this.#answeredIndex, index)
    this.writes++
    const nowMs = performance.now()
    this.#longestPauseMs = Math.max(this.#longestPauseMs, nowMs - this.#answeredMs)
    this.#answeredMs = nowMs
  }

  /** A quorum read was answered from a store at this index. */
  read(who: string, storeIndex: number, answeredBefore: number): void {
    if (storeIndex >= answeredBefore) return
    this.problem(`${who} shows the store at ${storeIndex}, and ${answeredBefore} was answered before`)
  }

  /** The longest time without an answered write since this was last asked. */
  takeLongestPauseMs(): number {
    const longestMs = Math.max(this.#longestPauseMs, performance.now() - this.#answeredMs)
    this.#longestPauseMs = 0
    this.#answeredMs = performance.now()
    return longestMs
  }
}
