/**
 * Implements `--group`: puts a rollout participant between the store and the files or environment of an agent.
 *
 * If the agent starts to follow other paths, the participant moves to another cohort.
 */

import { trustedReason } from '../../platform/public-reason.ts'
import { Debounce } from '../render/debounce.ts'
import type { DebounceWait } from '../render/duration.ts'
import type { PathFollower } from '../render/follower.ts'
import type { GoodFiles } from '../render/good-files.ts'
import { FollowedKeys, type KeyConsumer, type KeySource, type Stager } from '../render/key-source.ts'
import type { Supervisor } from '../supervisor/supervisor.ts'
import { Participant } from './participant.ts'
import type { ManagedProgram, NewestVersion, ParticipantOptions } from './ports.ts'
import { problemOf } from './problem.ts'
import { StagedKeys } from './staged-keys.ts'

export interface GroupOptions extends Omit<ParticipantOptions, 'paths' | 'program'> {
  readonly supervisor: Supervisor
  /** Restores the program's files after a failure that no version caused, such as a typo in a template. */
  readonly goodFiles?: GoodFiles | undefined
  /** Whether a change is reloaded without a `check_cmd`. */
  readonly reloadsUnchecked?: () => boolean
  /** Keys with a TTL are rolled out too, unless their path is live. */
  readonly stagesExpiring?: boolean
  /** Changes within this debounce time become one version. */
  readonly wait: DebounceWait
}

export class RolloutGroup implements Stager {
  readonly #options: GroupOptions
  readonly #debounce: Debounce
  #current:
    | { readonly keys: StagedKeys; readonly participant: Participant; readonly unlisten: readonly (() => void)[] }
    | undefined
  /** A cache. Undefined means that the keys must be read again. */
  #newest: NewestVersion | undefined
  /**
   * The newest version when the debounce last fired. It is kept because, when instances come and go, the next burst of changes may begin
   * before the coordinator reads it.
   */
  #settled: NewestVersion | undefined
  #leaving: Promise<unknown> = Promise.resolve()
  #isClosed = false

  constructor(options: GroupOptions) {
    this.#options = options
    this.#debounce = new Debounce(options.wait, () => {
      this.#settled = this.#read()
      this.#current?.participant.poke()
    })
    options.supervisor.mayRecover = () => this.#current?.participant.trials.mayRecover === true
    if (options.goodFiles !== undefined)
      options.goodFiles.hasOtherRollback = () => this.#current?.participant.trials.isOnTrial === true
    options.supervisor.ending.addEventListener('abort', () => void this.close())
  }

  stage(follower: PathFollower, followed: readonly string[], consumer: KeyConsumer): KeySource {
    const { group, log } = this.#options
    const keys = new StagedKeys(
      new FollowedKeys(follower),
      followed,
      this.#options.live,
      log,
      this.#options.stagesExpiring,
    )
    const { paths, live } = keys
    if (JSON.stringify(paths) === JSON.stringify(this.#current?.keys.paths)) return this.#current?.keys as KeySource
    this.#leave()
    if (this.#isClosed || this.#options.supervisor.ending.aborted) return keys
    if (paths.length === 0)
      log.warn({ group }, 'all followed keys are service instances or --live: no change will wait for a turn')
    const changed = (): void => {
      this.#newest = undefined
      this.#debounce.change()
      this.#current?.participant.poke()
    }
    const unlisten = paths.flatMap((path) => follower.peek(path)?.listen(changed) ?? [])
    this.#current = {
      keys,
      unlisten,
      participant: new Participant({ ...this.#options, paths, live, program: this.#programOf(keys, consumer) }),
    }
    return keys
  }

  /** Call this when the result of the option `traffic` may have changed. */
  poke(): void {
    this.#current?.participant.poke()
  }

  /** Never rejects. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#leave()
    await this.#leaving
  }

  #leave(): void {
    for (const unlisten of this.#current?.unlisten ?? []) unlisten()
    this.#debounce.stop()
    this.#leaving = Promise.all([this.#leaving, this.#current?.participant.close()])
    this.#current = undefined
    this.#newest = undefined
    this.#settled = undefined
  }

  #read(): NewestVersion | undefined {
    this.#newest ??= this.#current?.keys.newest()
    return this.#newest
  }

  #programOf(keys: StagedKeys, consumer: KeyConsumer): ManagedProgram {
    const { supervisor, goodFiles, reloadsUnchecked } = this.#options
    return {
      newest: () => (keys === this.#current?.keys ? this.#read() : undefined),
      settled: () => {
        if (keys !== this.#current?.keys) return undefined
        if (this.#settled === undefined || !this.#debounce.waits) this.#settled = this.#read()
        return this.#settled
      },
      applySettings: async (settings, isOnTrial) => {
        const { isDown: wasDown, starts } = supervisor
        keys.settings = settings
        keys.isSwitching = true
        await consumer.refresh(isOnTrial)
        if (keys.settings !== settings) return
        keys.isSwitching = false
        if (wasDown && supervisor.starts === starts) await (goodFiles?.restart() ?? supervisor.start())
      },
      problem: () => problemOf(consumer),
      // The text is safe to publish: the supervisor writes it itself, and receives only the public reason of a check.
      runTrial: (forMs, signal) =>
        supervisor
          .runTrial(forMs, signal)
          .then((failure) => (failure === undefined ? undefined : trustedReason(failure))),
      vitals: () => (goodFiles?.isRestoring === true ? { upMs: 0, check: 'pending' } : supervisor.vitals),
      hasStarted: () => supervisor.starts > 0,
      mayBeRunning: () => supervisor.isRunning || !supervisor.hasProgram,
      isUnchecked: () => supervisor.settings.check === 'none' && reloadsUnchecked?.() === true,
      trust: (isGood) => {
        consumer.lastGood.trust(isGood)
        goodFiles?.trust(isGood)
      },
    }
  }
}
