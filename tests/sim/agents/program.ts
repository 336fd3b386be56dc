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

/** The keys that a program with `--reload-signal` reads from its file. It reads the others from its variables. */
export const isInFile = (key: string): boolean => !key.startsWith('/app/db/')

/** It stands for both the child process and its process tree. */
export class SimProgram extends EventEmitter {
  readonly pid = this
  readonly pids = []
  readonly startedMs = now()
  values: readonly string[] = []
  isRunning = true
  isStopping = false
  readonly #host
  readonly #agent
  readonly #variables: string
  readonly #readyMs: number
  #isFileBroken = false

  constructor(host, env: object) {
    super()
    this.#host = host
    this.#agent = host.agent
    this.#variables = Object.values(env).join(' ')
    this.#readyMs = host.service.slownessMs + 100 + 900 * Math.random()
    this.#load('STARTS', host.service.slownessMs)
    this.#after(this.#readyMs, () => this.react())
  }

  get isStarting(): boolean {
    return now() < this.startedMs + this.#readyMs
  }

  get isHealthy(): boolean {
    return this.isRunning && !this.isStarting && !this.#isAiling
  }

  get #isAiling(): boolean {
    const { isSick, world } = this.#host
    return isSick || world.isDatabaseDown || this.#has('hangs') || this.values.some((value) => world.revoked.has(value))
  }

  /** Where nothing checks it, a program can show that it fails only by exiting. */
  react(): void {
    if (this.#isFileBroken || this.#has('crashes') || (this.#isAiling && this.#host.service.failsFast)) this.#exit(1)
  }

  notify(): void {
    this.#load('RELOADS', 0)
    this.react()
  }

  terminate(): void {
    if (!this.isStopping && !this.#agent.isStopping) this.#host.world.rules.restarting(this.#host)
    this.isStopping = true
    this.#after(500 * Math.random(), () => this.#exit(0))
  }

  async stopLeftovers(): Promise<void> {}

  forgetDaemons(): void {}

  unref(): void {}

  #load(verb: string, delayMs: number): void {
    const host = this.#host
    const file = this.#agent.files.get('/app.conf') ?? ''
    const values = [
      ...valuesIn(this.#variables).filter((value) => file === '' || !isInFile(keyOf(value))),
      ...valuesIn(file),
    ]
    this.values = values
    this.#isFileBroken = /typo|servers \[\]/.test(file)
    this.#agent.say(`${verb} ${values.map((value) => value.split('/').at(-1)).join(' ')}\n`)
    host.world.rules.starting(host, this)
    this.#after(delayMs + SETTLE_MS + 2_500, () => {
      if (this.values !== values) return
      if (this.#has('explodes')) host.explode()
      else if (this.#has('leaks')) this.#exit(137)
    })
  }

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
