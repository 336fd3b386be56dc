/**
 * Simulated machines with addresses and disks, in one thread, on which members are bootstrapped, wiped, restored and moved.
 *
 * Unlike `../world.ts`, it assigns no member ids. Each machine determines its identity during its own startup. This file manages time,
 * network reachability and the trace.
 */
import type { Log } from '../../../src/platform/logger.ts'
import { SimFailure } from '../failure.ts'
import { Prng } from '../prng.ts'
import { ROOMY, type WorldSettings } from '../settings.ts'
import { Timeline } from '../timeline.ts'
import type { Machine } from './machine.ts'

const TRACE_LINES_MAX = 150
/** Events of one run; more mean that something spins. */
const EVENTS_MAX = 2_000_000
/** Events between two passes of the true loop. */
const LOOP_EVERY = 500

export class Site {
  readonly timeline = new Timeline()
  readonly random: Prng
  readonly settings: WorldSettings
  readonly machines: Machine[] = []
  /** Machines that reach each other, and none of the rest. */
  readonly cutOff = new Set<Machine>()
  readonly trace: string[] = []
  readonly #delayMsMax: number
  #failure: unknown
  #events = 0

  constructor(seed: number) {
    const random = new Prng(seed)
    this.random = random
    this.#delayMsMax = random.pick([1, 5, 20])
    // Short logs, so that whoever was away is sent a snapshot.
    this.settings = {
      ...ROOMY,
      logEntriesMax: random.pick([5, 20, 1000]),
      checkpointEntries: random.pick([5, 20]),
      requestMsMax: 600,
    }
  }

  /** Who answers `from` at that URL, if anybody. */
  reach(from: Machine, url: string): Machine | undefined {
    return this.machines.find((machine) => machine.url === url && this.isLinked(from, machine))
  }

  isLinked(a: Machine, b: Machine): boolean {
    return this.cutOff.has(a) === this.cutOff.has(b)
  }

  delayMs(): number {
    return this.random.between(0.2, this.#delayMsMax)
  }

  randomId(): string {
    return this.random.below(2 ** 32).toString(16) + this.random.below(2 ** 32).toString(16)
  }

  note(line: string): void {
    this.trace.push(`${this.timeline.nowMs.toFixed(2).padStart(9)} ${line}`)
    if (this.trace.length > TRACE_LINES_MAX) this.trace.shift()
  }

  logOf(name: string): Log {
    const note = (fields: { change?: string; member?: string }, message: string): void =>
      this.note(`${name}: ${message} ${fields.change ?? ''} ${fields.member ?? ''}`)
    return { debug: () => {}, info: note, warn: note, error: note }
  }

  /** Ends the run at the next event, from where an exception would not come through. */
  readonly fail = (error: unknown): void => {
    this.#failure ??= error
  }

  /** Lets time pass until `holds`, at most `timeoutMs`. Returns whether it does. */
  async until(holds: () => boolean, msMax: number): Promise<boolean> {
    const toMs = this.timeline.nowMs + msMax
    for (;;) {
      await new Promise((resolve) => (this.#events % LOOP_EVERY === 0 ? setImmediate : process.nextTick)(resolve))
      if (this.#failure !== undefined) throw this.#failure
      if (holds()) return true
      if ((this.timeline.nextMs() ?? Number.POSITIVE_INFINITY) > toMs) break
      if (++this.#events > EVENTS_MAX) throw new SimFailure('no progress', `${EVENTS_MAX} events, and no end`)
      this.timeline.step()
    }
    this.timeline.advanceTo(toMs)
    return false
  }

  async run(ms: number): Promise<void> {
    await this.until(() => false, ms)
  }
}
