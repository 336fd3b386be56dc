/** A simulated application. Each configuration value names its effect on the program, which makes the log of a run readable. */
import { EventEmitter } from 'node:events'
import { later, now } from './scheduler.ts'

export const SETTLE_MS = 4_000
/** The program exits at once, fails its check, exits just after the settle time, or is killed then together with its agent. */
export const BAD = ['crashes', 'hangs', 'leaks', 'explodes']
export const PASSWORD = '/app/db/password'

/** A value is `KEY@SERIAL-EFFECT`. Serials count up through a run. */
export const valuesIn = (text: string): string[] => text.match(/\/app\/[\w/]+@\d+-[a-z]+/g) ?? []
export const keyOf = (value: string): string => value.split('@')[0]
export const isBad = (value: string): boolean => BAD.includes(value.split('-')[1])
export const isSame = (a: readonly string[], b: readonly string[]): boolean =>
  a.length === b.length && a.every((value) => b.includes(value))

/** It stands for both the child process and its process tree. */
export class SimProgram extends EventEmitter {
  readonly pid = this
  readonly pids = []
  readonly startedMs = now()
  readonly values: readonly string[]
  isRunning = true
  isStopping = false
  readonly #host
  readonly #agent
  readonly #readyMs = 100 + 900 * Math.random()
  readonly #isFileBroken: boolean

  /** @param text Its environment, or its file. */
  constructor(host, text: string) {
    super()
    this.#host = host
    this.#agent = host.agent
    this.values = valuesIn(text)
    this.#isFileBroken = /typo|servers \[\]/.test(text)
    this.#after(this.#readyMs, () => this.react())
    this.#after(SETTLE_MS + 2_500, () => {
      if (this.#has('explodes')) host.explode()
      else if (this.#has('leaks')) this.#exit(137)
    })
  }

  get isHealthy(): boolean {
    return this.isRunning && now() >= this.startedMs + this.#readyMs && !this.#isAiling
  }

  get #isAiling(): boolean {
    const { isSick, world } = this.#host
    return isSick || this.#has('hangs') || this.values.some((value) => world.revoked.has(value))
  }

  /** Where nothing checks it, a program can show that it fails only by exiting. */
  react(): void {
    if (this.#isFileBroken || this.#has('crashes') || (this.#isAiling && this.#host.service.failsFast)) this.#exit(1)
  }

  terminate(): void {
    this.isStopping = true
    this.#after(500 * Math.random(), () => this.#exit(0))
  }

  async stopLeftovers(): Promise<void> {}

  forgetDaemons(): void {}

  unref(): void {}

  #has(effect: string): boolean {
    return this.values.some((value) => value.endsWith(effect))
  }

  #after(ms: number, run: () => void): void {
    later(ms, () => this.isRunning && run(), this.#agent)
  }

  #exit(status: number): void {
    if (!this.isRunning) return
    this.isRunning = false
    if (status !== 0) this.#agent.say(`the program fails with status ${status}\n`)
    later(0, () => this.emit('exit', status, null), this.#agent)
  }
}
