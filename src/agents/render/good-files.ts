/**
 * The files to go back to when a restart fails, for `--restart` without a group. The supervisor decides whether it has failed.
 *
 * Nothing waits for a trial, so the next change is as quick as ever. Files that have killed the program are not tried again until one differs.
 */
import type { Supervisor } from '../supervisor/supervisor.ts'
import { RenderError } from './errors.ts'

/** By the path of the file. */
type Texts = ReadonlyMap<string, string>

export class GoodFiles {
  readonly settleMs: number
  readonly #supervisor: Supervisor
  readonly #restore: () => Promise<void>
  /** What is in place, or is being put there. */
  #placed: Texts = new Map()
  #good: Texts = new Map()
  #fatal: { readonly texts: Texts; readonly error: RenderError } | undefined
  #trial = new AbortController()

  /** @param restore Puts `good` in place. Never rejects. */
  constructor(supervisor: Supervisor, settleMs: number, restore: () => Promise<void>) {
    this.#supervisor = supervisor
    this.settleMs = settleMs
    this.#restore = restore
  }

  get good(): Texts {
    return this.#good
  }

  /** Why the files are not what the keys say. */
  get error(): RenderError | undefined {
    return this.#fatal?.error
  }

  /** Whether these are the texts that killed the program, and not simply those that it runs with. After any others, they may be tried again. */
  isFatal(texts: Texts): boolean {
    const isAll = (known: Texts | undefined): boolean => [...texts].every(([dest, text]) => known?.get(dest) === text)
    if (!isAll(this.#fatal?.texts) && !this.#supervisor.isDown) this.#fatal = undefined
    return isAll(this.#fatal?.texts) && !isAll(this.#placed)
  }

  async placing(texts: Texts, place: () => Promise<void>): Promise<void> {
    const before = this.#placed
    this.#placed = new Map([...before, ...texts])
    try {
      await place()
    } catch (error) {
      this.#placed = before
      throw error
    }
  }

  /** With files that need no trial: the first ones, or the last good ones. */
  start(): Promise<void> {
    this.#good = this.#placed
    return this.#supervisor.start()
  }

  /** With the files that were just placed. @throws as `Supervisor.start`. */
  async restart(): Promise<void> {
    this.#fatal = undefined
    this.#trial.abort()
    this.#trial = new AbortController()
    const started = this.#supervisor.start()
    void this.#judge(this.#placed, this.#trial.signal)
    try {
      await started
    } catch (error) {
      this.#trial.abort()
      throw error
    }
  }

  async #judge(texts: Texts, signal: AbortSignal): Promise<void> {
    const failure = await this.#supervisor.judge(this.settleMs, signal)
    if (signal.aborted) return
    if (failure === undefined) {
      this.#good = texts
      return
    }
    // The status has always said "command" here.
    const message = `${failure.replace('program', 'command')} after its restart`
    this.#fatal = { texts, error: new RenderError('MUSTER_RENDER_RELOAD', message) }
    await this.#restore()
    await this.start()
  }
}
