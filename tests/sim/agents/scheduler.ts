/**
 * Runs many simulated processes in one real process, on simulated time. Code finds its process through the async context, and a killed
 * process receives no more events.
 *
 * It permanently replaces the timers, clocks and random numbers of Node.js, so it needs its own real process.
 */
import { AsyncLocalStorage } from 'node:async_hooks'
import crypto from 'node:crypto'
import { EventEmitter, getEventListeners } from 'node:events'
import timers from 'node:timers/promises'
import { WALL_MS } from '../../support/fake-member.ts'
import { Prng } from '../prng.ts'
import { Timeline } from '../timeline.ts'

const context = new AsyncLocalStorage<SimProcess | undefined>()
const afterPromises = setImmediate
let timeline = new Timeline()
let random = new Prng(0)
/** Node.js keeps such a signal while it has listeners, and with it the whole day. A simulated process never gets to remove its own. */
const combinedSignals: AbortSignal[] = []

export const now = (): number => timeline.nowMs
export const current = (): SimProcess => context.getStore()

/** Its events are its signals, and `gone`. */
export class SimProcess extends EventEmitter {
  isAlive = true
  isCutOff = false
  exitCode = 0
  output = ''
  readonly files = new Map<string, string>()

  /** @param parts What `machine.ts` asks for: `world`, `name`, `rights`, and for an agent `spawn` and `isHealthy`. */
  constructor(parts: object) {
    super()
    Object.assign(this.setMaxListeners(0), parts)
  }

  say(text: string): void {
    this.output += text
    this.world.note(`${this.name}: ${text.trimEnd()}`)
  }

  signal(name: string): void {
    later(0, () => this.emit(name, name) || this.kill(), this)
  }

  kill(): void {
    if (!this.isAlive) return
    this.isAlive = false
    this.emit('gone')
  }
}

export function later(ms: number, run: () => void, owner?: SimProcess): void {
  timeline.in(ms, () => owner?.isAlive === false || context.run(owner, run))
}

export const elapse = (ms: number): Promise<void> => new Promise((resolve) => later(ms, resolve))

/** Begins time anew, and runs events until the story ends. Promises settle between any two events, as in Node.js. */
export function simulate(seed: number, story: () => Promise<void>): Promise<void> {
  for (const signal of combinedSignals.splice(0))
    for (const listener of getEventListeners(signal, 'abort')) signal.removeEventListener('abort', listener)
  timeline = new Timeline()
  random = new Prng(seed).fork()
  return new Promise((resolve, reject) => {
    let end: (() => void) | undefined
    const fail = (error) => (end = () => reject(error))
    process.setUncaughtExceptionCaptureCallback(null)
    process.setUncaughtExceptionCaptureCallback(fail)
    const step = (): void => void (end === undefined && timeline.step())
    const batch = (): void => {
      if (end !== undefined) return end()
      // A turn of the real loop costs more than most events.
      for (let count = 0; count < 100; count += 1) afterPromises(step)
      afterPromises(batch)
    }
    story().then(() => (end ??= resolve), fail)
    batch()
  })
}

class Timer {
  readonly #owner = current()
  readonly #run: () => void
  readonly #ms: number
  readonly #repeats: boolean
  #armed = 0
  isCleared = false

  constructor(run: () => void, ms: number, repeats = false) {
    this.#run = run
    this.#ms = ms
    this.#repeats = repeats
    this.refresh()
  }

  refresh(): this {
    const armed = ++this.#armed
    const fire = (): void => {
      if (this.isCleared || armed !== this.#armed) return
      if (this.#repeats) this.refresh()
      this.#run()
    }
    later(this.#ms, fire, this.#owner)
    return this
  }

  ref(): this {
    return this
  }

  unref(): this {
    return this
  }
}

export function takeOverTime(): void {
  const clear = (timer): void => void (timer && Object.assign(timer, { isCleared: true }))
  Object.assign(globalThis, {
    setTimeout: (run, ms = 1) => new Timer(run, Math.max(1, ms)),
    setInterval: (run, ms) => new Timer(run, Math.max(1, ms), true),
    setImmediate: (run) => new Timer(run, 0),
    clearTimeout: clear,
    clearInterval: clear,
    clearImmediate: clear,
  })
  timers.setImmediate = () => elapse(0)
  AbortSignal.timeout = (ms) => {
    const over = new AbortController()
    later(ms, () => over.abort(new DOMException('timed out', 'TimeoutError')), current())
    return over.signal
  }
  const combine = AbortSignal.any.bind(AbortSignal)
  AbortSignal.any = (signals) => {
    combinedSignals.push(combine(signals))
    return combinedSignals.at(-1)
  }
  performance.now = now
  Date.now = () => WALL_MS + Math.floor(now())
  // `new Date()` does not call `Date.now`, and registrations carry such a time.
  globalThis.Date = new Proxy(Date, {
    construct: (RealDate, args) => new RealDate(...(args.length > 0 ? args : [Date.now()])),
  })
  Math.random = () => random.float()
  crypto.randomBytes = (count) => Buffer.from(Array.from({ length: count }, () => random.below(256)))
}
