/**
 * The files to go back to when a restart fails, for `--restart`. A copy in a group tries its last good version first.
 *
 * Nothing waits for a trial, so the next change is as quick as ever. Files that have killed the program are not tried again until one differs.
 */
import { isDeepStrictEqual } from 'node:util'
import type { Supervisor } from '../supervisor/supervisor.ts'
import { RenderError } from './errors.ts'

/** By the path of the file. */
type Texts = ReadonlyMap<string, string>

export class GoodFiles {
  /** Whether somebody else brings the program back if it fails now. */
  hasOtherWayBack: () => boolean = () => false
  readonly settleMs: number
  readonly #supervisor: Supervisor
  readonly #restore: () => Promise<void>
  /** What is in place, or is being put there. */
  #placed: Texts = new Map()
  #good: Texts = new Map()
  #fatal: { readonly texts: Texts; readonly error: RenderError } | undefined
  /** The files of the last start, and whether it has lasted for the settle time or does not have to. */
  #run: { readonly texts: Texts; isSettled: boolean } | undefined
  #timer: NodeJS.Timeout | undefined
  #isTrusted = true
  #isRestoring = false

  /** @param restore Puts `good` in place. Never rejects. */
  constructor(supervisor: Supervisor, settleMs: number, restore: () => Promise<void>) {
    this.#supervisor = supervisor
    this.settleMs = settleMs
    this.#restore = restore
    supervisor.rescue = (status) => this.#rescue(status)
  }

  get isRestoring(): boolean {
    return this.#isRestoring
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
    this.#run = { texts: this.#placed, isSettled: true }
    this.#keep()
    return this.#supervisor.start()
  }

  /** With the files that were just placed. @throws as `Supervisor.start`. */
  async restart(): Promise<void> {
    const run = { texts: this.#placed, isSettled: false }
    this.#keepIfNoOthers()
    this.#run = undefined
    await this.#supervisor.start()
    this.#run = run
    if (!isDeepStrictEqual(run.texts, this.#good)) this.#fatal = undefined
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => {
      run.isSettled = true
      this.#keep()
    }, this.settleMs).unref()
  }

  /** Files of a version that is on trial do not replace the last good ones. */
  trust(isGood: boolean): void {
    this.#isTrusted = isGood
    this.#keep()
  }

  #keep(): void {
    if (this.#isTrusted && this.#run?.isSettled === true) this.#good = this.#run.texts
  }

  /** A copy that began with a trial has no trusted files. Those that have worked for the settle time are better than none. */
  #keepIfNoOthers(): void {
    if (this.#good.size > 0 || this.#run === undefined) return
    const { upMs, check } = this.#supervisor.vitals
    if (upMs >= this.settleMs && (check === 'passing' || check === 'none')) this.#good = this.#run.texts
  }

  #rescue(status: number): boolean {
    const run = this.#run
    this.#run = undefined
    // A group keeps the agent alive when the last good files fail too. They are no way back from then on.
    if (isDeepStrictEqual(run?.texts, this.#good)) this.#good = new Map()
    if (run?.isSettled !== false || this.#good.size === 0 || this.hasOtherWayBack()) return false
    const error = new RenderError('MUSTER_RENDER_RELOAD', `the command exited with status ${status} after its restart`)
    this.#fatal = { texts: run.texts, error }
    this.#isRestoring = true
    void this.#restore().then(() => {
      this.#isRestoring = false
      return this.start()
    })
    return true
  }
}
