/**
 * Keeps the last good files for `--restart`, and restores them if the program fails after a restart. In a rollout group (`--group`), the
 * agent first tries the last good version of its keys.
 *
 * Files count as good once the program has run with them for the settle time. The next change does not wait for that. Files that have
 * crashed the program are not tried again until one of them changes.
 */
import { isDeepStrictEqual } from 'node:util'
import type { Supervisor } from '../supervisor/supervisor.ts'
import { RenderError } from './errors.ts'

/** The contents of files, by path. */
type FileTexts = ReadonlyMap<string, string>

export class GoodFiles {
  /** Whether a rollout will roll the program back if it fails now. */
  willRolloutRollBack: () => boolean = () => false
  readonly settleMs: number
  readonly #supervisor: Supervisor
  readonly #restore: () => Promise<void>
  /** The files that are in place, or are being put in place. */
  #placed: FileTexts = new Map()
  #lastGood: FileTexts = new Map()
  #crashed: { readonly texts: FileTexts; readonly error: RenderError } | undefined
  /** The files of the last start. `isSettled`: the program has run for the settle time, or does not need to. */
  #lastStart: { readonly texts: FileTexts; isSettled: boolean } | undefined
  #timer: NodeJS.Timeout | undefined
  #isTrusted = true
  #isRestoring = false

  /** @param restore Puts the files of `lastGoodTexts` in place. Never rejects. */
  constructor(supervisor: Supervisor, settleMs: number, restore: () => Promise<void>) {
    this.#supervisor = supervisor
    this.settleMs = settleMs
    this.#restore = restore
    supervisor.tryRecoverFromCrash = (status) => this.#restoreAfterCrash(status)
  }

  get isRestoring(): boolean {
    return this.#isRestoring
  }

  get lastGoodTexts(): FileTexts {
    return this.#lastGood
  }

  /** Why the files do not match the keys. */
  get error(): RenderError | undefined {
    return this.#crashed?.error
  }

  /**
   * Whether these texts crashed the program, and differ from those that it runs with. Once other texts have been rendered, they may be
   * tried again.
   */
  hasCrashedWith(texts: FileTexts): boolean {
    const matches = (known: FileTexts | undefined): boolean =>
      [...texts].every(([dest, text]) => known?.get(dest) === text)
    if (!matches(this.#crashed?.texts) && !this.#supervisor.isDown) this.#crashed = undefined
    return matches(this.#crashed?.texts) && !matches(this.#placed)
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
    this.#lastStart = { texts: this.#placed, isSettled: true }
    this.#keepIfSettled()
    return this.#supervisor.start()
  }

  /** Restarts the program with the files that were just put in place. @throws as `Supervisor.start`. */
  async restart(): Promise<void> {
    const run = { texts: this.#placed, isSettled: false }
    this.#keepAsFallback()
    this.#lastStart = undefined
    await this.#supervisor.start()
    this.#lastStart = run
    if (!isDeepStrictEqual(run.texts, this.#lastGood)) this.#crashed = undefined
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => {
      run.isSettled = true
      this.#keepIfSettled()
    }, this.settleMs).unref()
  }

  /** Pass false while a rollout is trying an unconfirmed version. The files of such a version do not replace the last good ones. */
  setTrusted(isTrusted: boolean): void {
    this.#isTrusted = isTrusted
    this.#keepIfSettled()
  }

  #keepIfSettled(): void {
    if (this.#isTrusted && this.#lastStart?.isSettled === true) this.#lastGood = this.#lastStart.texts
  }

  /**
   * An agent whose first start was the trial of an unconfirmed version has no trusted files. Files that have worked for the settle time are
   * better than none.
   */
  #keepAsFallback(): void {
    if (this.#lastGood.size > 0 || this.#lastStart === undefined) return
    const { uptimeMs, check } = this.#supervisor.vitals
    if (uptimeMs >= this.settleMs && (check === 'passing' || check === 'none')) this.#lastGood = this.#lastStart.texts
  }

  #restoreAfterCrash(status: number): boolean {
    const run = this.#lastStart
    this.#lastStart = undefined
    // A rollout group keeps the agent alive even if the last good files fail. They can then no longer be used for a rollback.
    if (isDeepStrictEqual(run?.texts, this.#lastGood)) this.#lastGood = new Map()
    if (run?.isSettled !== false || this.#lastGood.size === 0 || this.willRolloutRollBack()) return false
    const error = new RenderError('MUSTER_RENDER_RELOAD', `the command exited with status ${status} after its restart`)
    this.#crashed = { texts: run.texts, error }
    this.#isRestoring = true
    void this.#restore().then(() => {
      this.#isRestoring = false
      return this.start()
    })
    return true
  }
}
