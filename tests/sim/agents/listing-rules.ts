/**
 * Checks rules 7 and 8 of the simulation, for the v2 listing and for `muster discover --follow`.
 *
 * The set of confirmed instances comes from the agents' own writes in the log, and never from markers set by the code under test.
 */
import { now } from './scheduler.ts'

export const TTL_MS = 30_000
const REFRESH_MS = 10_000
const FOLLOW_MS = 15_000
/** The leader and these checks each look twice a second, and a reader gathers changes. */
const SLACK_MS = 2_000

export class ListingRules {
  readonly violations = new Map<number, string>()
  readonly judged = [0, 0]
  /** The faults have been over for a TTL. */
  isCalm = false
  /** The only fault of the day cuts off all agents. Then no service of several instances loses one. */
  isOnlyCutOff = false
  readonly #day
  /** When an agent last wrote or renewed a path. */
  readonly #heardMs = new Map<string, number>()
  readonly #confirmedSinceMs = new Map<string, number>()
  /** The ids that the reader of each service has. */
  readonly #shown = new Map<string, string[]>()
  #logLength = 0
  #readersTroubledMs = Number.NEGATIVE_INFINITY

  constructor(day) {
    this.#day = day
  }

  shown(name: string, text: string): void {
    if (!text.startsWith('{')) return
    this.#shown.set(
      name,
      JSON.parse(text).instances.map(({ id }) => id),
    )
    this.#day.note(`the reader of ${name} has ${this.#shown.get(name)}`)
  }

  tick(): void {
    const { store, slowMs, lossRate } = this.#day
    for (const [, command] of store.log.slice(this.#logLength)) {
      const isLeaders = command.by?.author === ''
      const paths =
        command.renewals?.flatMap((one) => one.paths) ?? (command.changes ?? [command]).map(({ path }) => path)
      if (!isLeaders) for (const path of paths) this.#heardMs.set(path, now())
    }
    this.#logLength = store.log.length
    if (slowMs > 0 || lossRate > 0) this.#readersTroubledMs = now()
    for (const [name, shown] of this.#shown) {
      const listed = store.files(`/services/${name}`).map(({ key }) => key.split('/').at(-1))
      // A reader that cannot reach the store keeps what it has.
      const views = now() - this.#readersTroubledMs > TTL_MS ? { listing: listed, reader: shown } : { listing: listed }
      this.#judgeLastResort(name, views)
      this.#judgeLiving(name, views)
    }
  }

  #judgeLastResort(name: string, views): void {
    const silentMs = (id) => now() - this.#heardMs.get(`/services/${name}/${id}`)
    if (!views.listing.some((id) => silentMs(id) <= REFRESH_MS + 500)) this.#confirmedSinceMs.set(name, now())
    if (now() - (this.#confirmedSinceMs.get(name) ?? 0) < FOLLOW_MS + SLACK_MS) return
    this.judged[0] += 1
    for (const [view, ids] of Object.entries(views))
      for (const id of ids)
        if (silentMs(id) > TTL_MS + SLACK_MS)
          this.#broken(7, `the ${view} has ${name}/${id} beside a confirmed instance`)
  }

  #judgeLiving(name: string, views): void {
    const living = this.#day.machines.flatMap(({ instances }) => instances).filter((one) => one.name === name)
    if (!this.isCalm && !(this.isOnlyCutOff && living.length > 1)) return
    this.judged[1] += 1
    for (const [view, ids] of Object.entries(views))
      for (const { id } of living)
        if (!ids.includes(id)) this.#broken(8, `the ${view} lacks ${name}/${id}, which is alive`)
  }

  #broken(rule: number, text: string): void {
    if (this.violations.has(rule)) return
    this.violations.set(rule, text)
    this.#day.note(`!! RULE ${rule}: ${text}`)
  }
}
