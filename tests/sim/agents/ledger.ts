/** What one group has confirmed and refused, value by value. It reads the records that 1.2.0 has too, and shares no code with the agents. */
import { follows } from './host.ts'
import { isBad, keyOf, valuesIn } from './program.ts'
import { now } from './scheduler.ts'

export class Ledger {
  /** When each value first became a last good one. */
  readonly confirmed = new Map<string, number>()
  /** Each change that has failed: its new values, and when. */
  refusals: { values: string[]; atMs: number; knownMs: number }[] = []
  /** The last state of each lane, with the values of its two versions. */
  readonly lanes = new Map()

  get hasUnconfirmed(): boolean {
    return [...this.lanes.values()].some(({ state }) => state.good.id !== state.target.id)
  }

  /** @param read Gives the text of a version. @returns whether the lane has just stopped. */
  noteState(key: string, state, read: (id: string) => string): boolean {
    const before = this.lanes.get(key)
    const [good, target] = [state.good, state.target].map(({ id }) => valuesIn(read(id)))
    this.lanes.set(key, { state, good, target })
    for (const value of good) if (!this.confirmed.has(value)) this.confirmed.set(value, now())
    return state.failure !== undefined && before?.state.failure === undefined
  }

  /** @param values Those of a whole version. @param knownMs Until then, another release may confirm them in good faith. */
  refuse(values: readonly string[], atMs = now(), knownMs = atMs): void {
    const news = values.filter((value) => !this.confirmed.has(value))
    if (news.some(isBad)) this.refusals.push({ values: news, atMs, knownMs })
  }

  /** Nobody can tell which value of a change was at fault, so to alter any of them is a new attempt. Without a key: a retry. */
  lift(key?: string): void {
    this.refusals = this.refusals.filter(
      ({ values }) => key !== undefined && !values.some((value) => keyOf(value) === key),
    )
  }

  isRefused(value: string, beforeMs: number): boolean {
    const confirmedMs = this.confirmed.get(value) ?? Number.POSITIVE_INFINITY
    return (
      isBad(value) &&
      this.refusals.some(
        ({ values, atMs, knownMs }) => values.includes(value) && atMs < beforeMs && knownMs <= confirmedMs,
      )
    )
  }

  isTarget(value: string): boolean {
    return [...this.lanes.values()].some(({ target }) => target.includes(value))
  }

  hears(key: string): boolean {
    return [...this.lanes.values()].some(({ state }) => follows(state.paths, key))
  }
}
