/** Summarizes a run: the faults of each kind, the operations, the unknown outcomes, and how long writes were unavailable. */

export interface Round {
  /** The fault, or the faults that overlapped. */
  readonly kinds: readonly string[]
  readonly operations: number
  readonly unknown: number
  readonly plainReads: number
  readonly events: number
  /** The longest time without an answered write while it lasted. */
  readonly pauseMs: number
  /** The same after it was healed. */
  readonly pauseAfterMs: number
  /** From the healing until every member had taken a write. */
  readonly allWriteMs: number
}

export class Report {
  readonly #rounds: Round[] = []

  add(round: Round): void {
    this.#rounds.push(round)
  }

  /** A table in plain text; faults that overlapped another one stand under "two at once". */
  text(): string {
    const kinds = Map.groupBy(this.#rounds, ({ kinds }) => (kinds.length === 1 ? kinds.join() : 'two at once'))
    const lines = [...kinds].sort().map(([kind, rounds]) => {
      const longest = (of: (round: Round) => number): string =>
        (Math.max(...rounds.map(of)) / 1000).toFixed(1).padStart(10)
      const times = `${longest((one) => one.pauseMs)}${longest((one) => one.pauseAfterMs)}${longest((one) => one.allWriteMs)}`
      return `${kind.padEnd(26)}${String(rounds.length).padStart(5)}${times}`
    })
    const sum = (of: (round: Round) => number): number => this.#rounds.reduce((total, round) => total + of(round), 0)
    return [
      `${'longest, in seconds:'.padEnd(26)}    n   no write  then none all write`,
      ...lines,
      `${sum((one) => one.kinds.length)} faults in ${this.#rounds.length} rounds, ${sum((one) => one.operations)} operations, ` +
        `${sum((one) => one.unknown)} of unknown fate, ${sum((one) => one.plainReads)} plain reads, ${sum((one) => one.events)} events watched`,
    ].join('\n')
  }
}
