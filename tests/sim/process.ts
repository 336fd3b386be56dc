/**
 * The event loop of one simulated process.
 *
 * No callback runs while the process is paused or after it has exited. member.ts decides what runs on it.
 */
import type { EventLoop } from '../../src/replica/ports.ts'
import type { Prng } from './prng.ts'
import type { Timeline } from './timeline.ts'

export class SimProcess implements EventLoop {
  readonly #timeline: Timeline
  readonly #random: Prng
  /** Milliseconds of this machine for one of the world. */
  readonly #rate: number
  #state: 'runs' | 'paused' | 'over' = 'runs'
  #deferred: (() => void)[] = []

  constructor(timeline: Timeline, random: Prng, rate: number) {
    this.#timeline = timeline
    this.#random = random
    this.#rate = rate
  }

  get isPaused(): boolean {
    return this.#state === 'paused'
  }

  get isOver(): boolean {
    return this.#state === 'over'
  }

  /** Something from outside arrives: it is seen now, or after a pause, or never. */
  readonly run = (act: () => void): void => {
    if (this.#state === 'runs') act()
    else if (this.#state === 'paused') this.#deferred.push(() => this.run(act))
  }

  readonly nextPass = (act: () => void): void => {
    this.#timeline.in(this.#random.between(0.01, 0.1), () => this.run(act))
  }

  after(ms: number, act: () => void): void {
    this.#timeline.in(ms / this.#rate, () => this.run(act))
  }

  createTimer(ms: number, act: () => void): () => void {
    let latest = 0
    return () => {
      const setting = ++latest
      this.after(ms, () => {
        if (setting === latest) act()
      })
    }
  }

  every(ms: number, act: () => void): () => void {
    let isWanted = true
    const again = (): void => {
      if (!isWanted) return
      act()
      this.after(ms, again)
    }
    this.after(this.#random.between(0, ms), again)
    return () => {
      isWanted = false
    }
  }

  /** SIGSTOP, a long collection of garbage, a suspended machine. */
  pause(): void {
    if (this.#state === 'runs') this.#state = 'paused'
  }

  /** It goes on, and finds everything that came meanwhile. */
  resume(): void {
    if (this.#state !== 'paused') return
    this.#state = 'runs'
    const deferred = this.#deferred
    this.#deferred = []
    for (const run of deferred) this.#timeline.in(0, run)
  }

  end(): void {
    this.#state = 'over'
    this.#deferred = []
  }
}
