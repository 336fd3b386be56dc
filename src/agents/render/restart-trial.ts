/**
 * `--restart` without a group: which files the command is known to run with, and which have killed it.
 *
 * Nothing waits for a trial, so the next change is as quick as ever. Files that have killed the command are not tried again until one differs.
 */
import { RenderError } from './errors.ts'

/** By the path of the file. */
type Texts = ReadonlyMap<string, string>

export class RestartTrial {
  readonly settleMs: number
  /** What is in place, or is being put there. */
  #placed: Texts = new Map()
  /** What the command was last started with. */
  #running: Texts = new Map()
  #good: Texts = new Map()
  #untilMs = 0
  #fatal: { readonly texts: Texts; readonly error: RenderError } | undefined

  constructor(settleMs: number) {
    this.settleMs = settleMs
  }

  get good(): Texts {
    return this.#good
  }

  /** Why the files are not what the keys say. */
  get error(): RenderError | undefined {
    return this.#fatal?.error
  }

  /** Whether these are the texts that killed the command, and not simply those that it runs with. After any others, they may be tried again. */
  isFatal(texts: Texts): boolean {
    const isAll = (known: Texts | undefined): boolean => [...texts].every(([dest, text]) => known?.get(dest) === text)
    if (!isAll(this.#fatal?.texts) && this.#running !== this.#fatal?.texts) this.#fatal = undefined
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
  started(): void {
    this.#running = this.#placed
  }

  restarting(): void {
    if (performance.now() >= this.#untilMs) this.#good = this.#running
    this.#running = this.#placed
    this.#fatal = undefined
    this.#untilMs = Number.POSITIVE_INFINITY
  }

  restarted(): void {
    if (this.#fatal === undefined) this.#untilMs = performance.now() + this.settleMs
  }

  /** The command has ended by itself. @returns whether its new files are to blame. */
  blames(status: number): boolean {
    if (status === 0 || performance.now() >= this.#untilMs) return false
    this.#untilMs = 0
    const error = new RenderError('MUSTER_RENDER_RELOAD', `the command exited with status ${status} after its restart`)
    this.#fatal = { texts: this.#running, error }
    return true
  }
}
