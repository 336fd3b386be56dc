/**
 * The versions that one program goes through: its start, the trial of a new one, and the way back.
 *
 * The supervisor judges each, and this keeps the report. None of this needs the store, so a copy that is cut off still goes back.
 */
import { pause } from '../../platform/backoff.ts'
import { REASON_CHARS_MAX, type Report, type State } from '../../rollout/records.ts'
import { shortId } from '../../rollout/status.ts'
import type { CopyOptions } from './ports.ts'
import type { Settings } from './settings.ts'

/** A program that has gone back counts as busy until it has been healthy for so long. One that has ended is started again after as long. */
const RECOVERY_MS = 1_000

export class Trials {
  readonly #options: CopyOptions
  readonly #over: AbortSignal
  readonly #onChange: () => void
  #runs: Settings | undefined
  /** The last that it ran and that the whole group had taken. */
  #good: Settings | undefined
  /** The last round whose target it ran or tried. */
  #round = 0
  #isTrying = false
  #refused: Report['refused']
  #work: { readonly isWatch: boolean; readonly end: AbortController } | undefined

  constructor(options: CopyOptions, over: AbortSignal, onChange: () => void) {
    this.#options = options
    this.#over = over
    this.#onChange = onChange
  }

  get report(): Report {
    const { name, program } = this.#options
    const problem = this.#isTrying ? undefined : program.problem()
    const trying = this.#isTrying ? this.#round : undefined
    return {
      name,
      runs: this.#runs?.id,
      trying,
      refused: this.#refused,
      problem: problem && shortened(problem),
      traffic: this.#options.traffic?.(),
    }
  }

  get good(): Settings | undefined {
    return this.#good
  }

  /** Whether there is a version to go back to if the program ends now. */
  get isOnTrial(): boolean {
    return this.#isTrying || this.#runs?.id !== this.#good?.id
  }

  start(settings: Settings): void {
    this.#runs = this.#good = settings
    this.#begin(() => this.#options.program.use(settings))
  }

  /** Call it only while `yieldToTurn` is true. */
  try(round: number, settings: Settings): void {
    const { program, settleMs, log } = this.#options
    const version = shortId(settings.id)
    this.#round = round
    this.#isTrying = true
    this.#refused = undefined
    this.#begin(async (signal) => {
      log.info({ version }, "this copy's turn: trying the new version")
      program.trust(false)
      await program.use(settings, true)
      const reason = program.problem() ?? (await program.judge(settleMs, signal))
      if (reason !== undefined) this.refuse(round, settings.id, reason)
      if (reason !== undefined || signal.aborted) return this.#goBack(this.#runs as Settings)
      this.#runs = settings
      log.info({ version }, 'the new version works')
    })
  }

  refuse(round: number, version: string, reason: string): void {
    this.#options.log.error({ version: shortId(version) }, `refusing the new version: ${reason}`)
    this.#refused = { round, version, reason: shortened(reason) }
    this.#onChange()
  }

  /** Ends a trial or a watch. A way back is always gone to its end. */
  abort(): void {
    this.#work?.end.abort()
  }

  /** Whether nothing is under way. What can be ended for a turn is told to. */
  yieldToTurn(): boolean {
    this.abort()
    return this.#work === undefined
  }

  /** Between turns. A version that has passed here is watched until all copies have it. */
  tend({ good, target, round }: State): void {
    const { program } = this.#options
    const runs = this.#runs
    if (runs === undefined || this.#isTrying) return
    if (runs.id === target.id) this.#round = round
    if (runs.id === good.id) this.#good = runs
    if (this.#work !== undefined) {
      if (this.#work.isWatch && !this.isOnTrial) this.abort()
      return
    }
    program.trust(!this.isOnTrial)
    if (this.isOnTrial) this.#begin((signal) => this.#watch(runs, signal), true)
    else if (program.isDown()) {
      this.#begin(async (signal) => {
        await pause(RECOVERY_MS, signal)
        if (!signal.aborted) await program.use(runs)
      })
    }
  }

  async #watch(runs: Settings, signal: AbortSignal): Promise<void> {
    const reason = await this.#options.program.judge(Number.POSITIVE_INFINITY, signal)
    if (reason === undefined || signal.aborted) return
    this.#isTrying = true
    this.refuse(this.#round, runs.id, reason)
    await this.#goBack(this.#good as Settings)
  }

  async #goBack(to: Settings): Promise<void> {
    const { program, settleMs, log } = this.#options
    if (this.#over.aborted) return
    log.info({ version: shortId(to.id) }, 'going back to the last good version')
    this.#runs = to
    await program.use(to)
    const reason = program.problem() ?? (await program.judge(Math.min(settleMs, RECOVERY_MS), this.#over))
    if (reason !== undefined) log.error({ version: shortId(to.id) }, `the last good version fails too: ${reason}`)
    if (program.isDown()) await program.use(to)
  }

  #begin(work: (signal: AbortSignal) => Promise<void>, isWatch = false): void {
    const end = new AbortController()
    this.#work = { isWatch, end }
    void work(AbortSignal.any([end.signal, this.#over])).finally(() => {
      this.#work = undefined
      this.#isTrying = false
      this.#onChange()
    })
  }
}

function shortened(text: string): string {
  return text.slice(0, REASON_CHARS_MAX).toWellFormed()
}
