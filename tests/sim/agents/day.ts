/** The base of every agent simulation run (a simulated "day"): a store, a network, an event log, and commands that run as processes. */
import { Prng } from '../prng.ts'
import { elapse, later, now, SimProcess } from './scheduler.ts'
import { SimStore } from './store.ts'

const ROOT = { read: ['/'], write: ['/'] }

export class Day {
  readonly story: string[] = []
  readonly random: Prng
  store = new SimStore()
  /** A request waits at the member for up to so long. */
  slowMs = 0
  /** The part of all answers that get lost. */
  lossRate = 0
  serial = 0
  readonly #muster

  constructor(seed: number, muster: (words: readonly string[]) => Promise<void>) {
    this.random = new Prng(seed)
    this.#muster = muster
  }

  note(text: string): void {
    this.story.push(`${(now() / 1000).toFixed(3).padStart(8)} ${text}`)
  }

  launch(words: string[], parts: object = {}): SimProcess {
    const started = new SimProcess({ world: this, name: `${words[0]}-${++this.serial}`, rights: ROOT, ...parts })
    const run = async (): Promise<void> => {
      this.note(`${started.name}: muster ${words.join(' ')}`)
      await this.#muster(words)
      this.note(`${started.name}: exits with ${started.exitCode}`)
      started.kill()
    }
    later(0, run, started)
    return started
  }

  muster(line: string, parts?: object): Promise<SimProcess> {
    const started = this.launch(line.split(/ +/), parts)
    return new Promise((resolve) => started.on('gone', () => resolve(started)))
  }

  async until(holds: () => boolean, ms: number): Promise<boolean> {
    for (const endMs = now() + ms; !holds() && now() < endMs;) await elapse(250)
    return holds()
  }
}
