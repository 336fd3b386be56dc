/** Feeds `ParticipantMachine` with the facts about one program, and performs its tasks. It never waits for the store. */
import {
  type InitialVersion,
  type ParticipantFacts,
  type ParticipantInput,
  ParticipantMachine,
  type ParticipantTask,
} from '../../rollout/participant.ts'
import type { RolloutState } from '../../rollout/records.ts'
import { shortId, UNCHECKED_WARNING } from '../../rollout/status.ts'
import type { ParticipantOptions } from './ports.ts'

const TICK_MS = 250

export class ProgramDriver {
  readonly machine: ParticipantMachine
  readonly #options: ParticipantOptions
  readonly #shutdown: AbortSignal
  readonly #onStep: () => void
  #state: RolloutState | undefined
  #task: ParticipantTask | undefined
  #cancel = new AbortController()
  #timer: NodeJS.Timeout | undefined

  constructor(options: ParticipantOptions, initial: InitialVersion, shutdown: AbortSignal, onStep: () => void) {
    this.#options = options
    this.#shutdown = shutdown
    this.#onStep = onStep
    this.machine = new ParticipantMachine(
      initial,
      options.settleMs,
      this.facts,
      options.supervisor.isRunning || !options.supervisor.hasProgram,
    )
    shutdown.addEventListener('abort', () => this.#cancel.abort())
  }

  get facts(): ParticipantFacts {
    const { program, supervisor } = this.#options
    return {
      nowMs: performance.now(),
      state: this.#state,
      vitals: supervisor.vitals,
      hasStarted: supervisor.startCount > 0,
      problem: program.problem(),
      // It costs a hash of all keys, and few steps need it.
      get newestId() {
        return program.newest()?.settings.id
      },
    }
  }

  observe(state: RolloutState | undefined): void {
    this.#state = state
    this.step()
  }

  step(input: ParticipantInput = { kind: 'tick' }): void {
    const { machine } = this
    const { program, log } = this.#options
    clearTimeout(this.#timer)
    if (this.#shutdown.aborted) return
    for (const [level, version, text] of machine.step(input, this.facts))
      log[level]({ version: shortId(version) }, text)
    program.setTrusted(machine.phase === 'steady')
    if (machine.needsTicks) this.#timer = setTimeout(() => this.step(), TICK_MS).unref()
    if (machine.task !== this.#task) void this.#perform(machine.task)
    this.#onStep()
  }

  async #perform(task: ParticipantTask | undefined): Promise<void> {
    const { program, supervisor, log } = this.#options
    this.#cancel.abort()
    this.#cancel = new AbortController()
    this.#task = task
    if (task === undefined) return
    if (task.kind === 'apply' && task.isOnTrial && program.isUnchecked()) log.warn({}, UNCHECKED_WARNING)
    const result: ParticipantInput =
      task.kind === 'apply'
        ? { kind: 'applied', hasRestarted: await program.applySettings(task.settings, task.isOnTrial) }
        : { kind: 'trial ended', failure: await supervisor.runTrial(task.forMs, this.#cancel.signal) }
    if (task === this.#task) this.step(result)
  }
}
