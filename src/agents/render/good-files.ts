/**
 * Keeps the last good files for `--restart`, and restores them if the program fails after a restart. A participant of a rollout group tries
 * its last good version first.
 *
 * The next change does not wait for the settle time. Files that have crashed the program are not tried again until one of them changes.
 */
import { isDeepStrictEqual } from 'node:util'
import type { Supervisor } from '../supervisor/supervisor.ts'
import { RenderError } from './errors.ts'

/** The contents of files, by path. */
type FileTexts = ReadonlyMap<string, string>

export class GoodFiles {
  /** Whether a rollout will roll the program back if it fails now. */
  hasOtherRollback: () => boolean = () => false
  readonly settleMs: number
  readonly #supervisor: Supervisor
  readonly #restore: () => Promise<void>
  /** The files that are in place, or are being put in place. */
  #placed: FileTexts = new Map()
  #good: FileTexts = new Map()
  #fatal: { readonly texts: FileTexts; readonly error: RenderError } | undefined
  /** The files of the last start. `isSettled`: the program has run for the settle time, or does not need to. */
  #run: { readonly texts: FileTexts; isSettled: boolean } | undefined
  #timer: NodeJS.Timeout | undefined
  #isTrusted = true
  #isRestoring = false

  /** @param restore Puts the files of `good` in place. Never rejects. */
  constructor(supervisor: Supervisor, settleMs: number, restore: () => Promise<void>) {
    this.#supervisor = supervisor
    this.settleMs = settleMs
    this.#restore = restore
    supervisor.rescue = (status) => this.#rescue(status)
  }

  get isRestoring(): boolean {
    return this.#isRestoring
  }

  get good(): FileTexts {
    return this.#good
  }

  /** Why the files do not match the keys. */
  get error(): RenderError | undefined {
    return this.#fatal?.error
  }

  /**
   * Whether these texts crashed the program, and differ from those that it runs with. Once other texts have been rendered, they may be
   * tried again.
   */
  isFatal(texts: FileTexts): boolean {
    const isAll = (known: FileTexts | undefined): boolean =>
      [...texts].every(([dest, text]) => known?.get(dest) === text)
    if (!isAll(this.#fatal?.texts) && !this.#supervisor.isDown) this.#fatal = undefined
    return isAll(this.#fatal?.texts) && !isAll(this.#placed)
  }

  async trackPlacement(texts: FileTexts, place: () => Promise<void>): Promise<void> {
    const before = this.#placed
    this.#placed = new Map([...before, ...texts])
    try {
      await place()
    } catch (error) {
      this.#placed = before
      throw error
    }
  }

  /** Starts the program with files that need no trial: the initial files, or the last good ones. */
  start(): Promise<void> {
    this.#run = { texts: this.#placed, isSettled: true }
    this.#keepIfSettled()
    return this.#supervisor.start()
  }

  /** Restarts the program with the files that were just put in place. @throws as `Supervisor.start`. */
  async restart(): Promise<void> {
    const run = { texts: this.#placed, isSettled: false }
    this.#keepAsFallback()
    this.#run = undefined
    await this.#supervisor.start()
    this.#run = run
    if (!isDeepStrictEqual(run.texts, this.#good)) this.#fatal = undefined
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => {
      run.isSettled = true
      this.#keepIfSettled()
    }, this.settleMs).unref()
  }

  /** Files of a version that is on trial do not replace the last good ones. */
  trust(isGood: boolean): void {
    this.#isTrusted = isGood
    this.#keepIfSettled()
  }

  #keepIfSettled(): void {
    if (this.#isTrusted && this.#run?.isSettled === true) this.#good = this.#run.texts
  }

  /** A participant that started with a trial has no trusted files. Files that have worked for the settle time are better than none. */
  #keepAsFallback(): void {
    if (this.#good.size > 0 || this.#run === undefined) return
    const { upMs, check } = this.#supervisor.vitals
    if (upMs >= this.settleMs && (check === 'passing' || check === 'none')) this.#good = this.#run.texts
  }

  #rescue(status: number): boolean {
    const run = this.#run
    this.#run = undefined
    // A rollout group keeps the agent alive even if the last good files fail. They can then no longer be used for a rollback.
    if (isDeepStrictEqual(run?.texts, this.#good)) this.#good = new Map()
    if (run?.isSettled !== false || this.#good.size === 0 || this.hasOtherRollback()) return false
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
