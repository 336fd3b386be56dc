/** Tracks which values one rollout group has confirmed and rejected. It reads the stored records, and shares no code with the agents. */
import { follows } from './host.ts'
import { isBad, keyOf, valuesIn } from './program.ts'
import { now } from './scheduler.ts'

export class Ledger {
  /** When each value first became a last good one. */
  readonly confirmed = new Map<string, number>()
  /** Each change that has failed: its new values, the keys that it set or removed, and when. */
  refusals: { values: string[]; keys: string[]; atMs: number }[] = []
  /** The last state of each lane, with the values of its two versions. */
  readonly lanes = new Map()

  get hasUnconfirmed(): boolean {
    return [...this.lanes.values()].some(({ state }) => state.good.id !== state.target.id)
  }

  /**
   * Whether a copy is in a trial that it may fail. A copy that lags behind has one even for a confirmed version. A forced round has none.
   * @param files The keys of the group.
   */
  isTrying(name: string, files: { key: string; value: string }[]): boolean {
    return files.some(({ key, value }) => {
      if (!key.includes('/turns/')) return false
      const turn = JSON.parse(value)
      const { state } = this.lanes.get(key.replace(/turns\/.*/, 'state'))
      const isOpen = turn.round === state.round && turn.isTaken && turn.passed === undefined
      return turn.name === name && isOpen && state.isAccepted !== true
    })
  }

  /** Whether a copy of a release has died while trying a value. That is a rejection, though no coordinator may be left to record it. */
  hasDiedWith(value: string, paths: string[], files: { key: string; value: string }[]): boolean {
    return files.some(({ key, value: turn }) => {
      if (!key.includes('/turns/') || files.some((one) => one.key === key.replace('/turns/', '/copies/'))) return false
      const { state, target } = this.lanes.get(key.replace(/turns\/.*/, 'state'))
      return JSON.parse(turn).isTaken && `${state.paths}` === `${paths}` && target.includes(value)
    })
  }

  /** @param read Gives the text of a version. @returns whether the lane has just stopped. */
  noteState(key: string, state, read: (id: string) => string): boolean {
    const before = this.lanes.get(key)
    const [good, target] = [state.good, state.target].map(({ id }) => valuesIn(read(id)))
    this.lanes.set(key, { state, good, target })
    for (const value of good) if (!this.confirmed.has(value)) this.confirmed.set(value, now())
    return state.failure !== undefined && before?.state.failure === undefined
  }

  /** A refusal ends when the change passes where it had failed. */
  noteTurn({ key, value }): void {
    const { state } = this.lanes.get(key.replace(/turns\/.*/, 'state')) ?? {}
    if (state?.earlier?.judge !== undefined && JSON.parse(value).passed !== undefined) this.lift()
  }

  /** Refuses the target of a lane. */
  refuse({ good, target }, atMs = now()): void {
    const news = target.filter((value) => !this.confirmed.has(value))
    const removed = good.map(keyOf).filter((key) => !target.map(keyOf).includes(key))
    // A change may also bring back a value that was confirmed earlier.
    const keys = [...target.filter((value) => !good.includes(value)).map(keyOf), ...removed]
    if (news.some(isBad)) this.refusals.push({ values: news, keys, atMs })
  }

  /** Nobody can tell which key of a change was at fault, so to alter any of them is a new attempt. Without a key: a retry. */
  lift(key?: string): void {
    this.refusals = this.refusals.filter(({ keys }) => key !== undefined && !keys.includes(key))
  }

  isRefused(value: string, beforeMs: number): boolean {
    const confirmedMs = this.confirmed.get(value) ?? Number.POSITIVE_INFINITY
    return (
      isBad(value) &&
      this.refusals.some(({ values, atMs }) => values.includes(value) && atMs < beforeMs && atMs <= confirmedMs)
    )
  }

  isTarget(value: string): boolean {
    return [...this.lanes.values()].some(({ target }) => target.includes(value))
  }

  hears(key: string): boolean {
    return [...this.lanes.values()].some(({ state }) => follows(state.paths, key))
  }
}
