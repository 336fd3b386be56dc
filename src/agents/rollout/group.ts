/**
 * `--group`: puts a copy between the store and the files or the environment of an agent.
 *
 * Owns: the wiring, and changing the lane when the agent comes to follow other paths.
 */

import { trustedReason } from '../../platform/public-reason.ts'
import { Debounce } from '../render/debounce.ts'
import type { DebounceWait } from '../render/duration.ts'
import type { PathFollower } from '../render/follower.ts'
import type { GoodFiles } from '../render/good-files.ts'
import { FollowedKeys, type KeyConsumer, type KeySource, type Stager } from '../render/key-source.ts'
import type { Supervisor } from '../supervisor/supervisor.ts'
import { Copy } from './copy.ts'
import type { CopyOptions, Newest, Program } from './ports.ts'
import { problemOf } from './problem.ts'
import { StagedKeys } from './staged-keys.ts'

export interface GroupOptions extends Omit<CopyOptions, 'paths' | 'program'> {
  readonly supervisor: Supervisor
  /** They save the program from a file that no version is to blame for, as with a typo in a template. */
  readonly goodFiles?: GoodFiles | undefined
  /** Whether a change is reloaded without a `check_cmd`. */
  readonly reloadsBlindly?: () => boolean
  /** Keys with a TTL wait for a turn too, unless they are live by their path. */
  readonly stagesExpiring?: boolean
  /** Changes that come within this become one version. */
  readonly wait: DebounceWait
}

export class Group implements Stager {
  readonly #options: GroupOptions
  readonly #debounce: Debounce
  #present: { readonly keys: StagedKeys; readonly copy: Copy; readonly unlisten: readonly (() => void)[] } | undefined
  /** Undefined: it has to be read again. */
  #newest: Newest | undefined
  /** Kept, because with instances that come and go the next burst may begin before a lead looks. */
  #settled: Newest | undefined
  #leaving: Promise<unknown> = Promise.resolve()
  #isClosed = false

  constructor(options: GroupOptions) {
    this.#options = options
    this.#debounce = new Debounce(options.wait, () => {
      this.#settled = this.#read()
      this.#present?.copy.poke()
    })
    options.supervisor.mayRecover = () => this.#present?.copy.trials.mayRecover === true
    if (options.goodFiles !== undefined)
      options.goodFiles.hasOtherRollback = () => this.#present?.copy.trials.isOnTrial === true
    options.supervisor.ending.addEventListener('abort', () => void this.close())
  }

  stage(follower: PathFollower, followed: readonly string[], user: KeyConsumer): KeySource {
    const { group, log } = this.#options
    const keys = new StagedKeys(
      new FollowedKeys(follower),
      followed,
      this.#options.live,
      log,
      this.#options.stagesExpiring,
    )
    const { paths, live } = keys
    if (JSON.stringify(paths) === JSON.stringify(this.#present?.keys.paths)) return this.#present?.keys as KeySource
    this.#leave()
    if (this.#isClosed || this.#options.supervisor.ending.aborted) return keys
    if (paths.length === 0)
      log.warn({ group }, 'all followed keys are service instances or --live: no change will wait for a turn')
    const changed = (): void => {
      this.#newest = undefined
      this.#debounce.change()
      this.#present?.copy.poke()
    }
    const unlisten = paths.flatMap((path) => follower.peek(path)?.listen(changed) ?? [])
    this.#present = {
      keys,
      unlisten,
      copy: new Copy({ ...this.#options, paths, live, program: this.#programOf(keys, user) }),
    }
    return keys
  }

  /** Its `traffic` may be different now. */
  poke(): void {
    this.#present?.copy.poke()
  }

  /** Never rejects. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#leave()
    await this.#leaving
  }

  #leave(): void {
    for (const unlisten of this.#present?.unlisten ?? []) unlisten()
    this.#debounce.stop()
    this.#leaving = Promise.all([this.#leaving, this.#present?.copy.close()])
    this.#present = undefined
    this.#newest = undefined
    this.#settled = undefined
  }

  #read(): Newest | undefined {
    this.#newest ??= this.#present?.keys.newest()
    return this.#newest
  }

  #programOf(keys: StagedKeys, user: KeyConsumer): Program {
    const { supervisor, goodFiles, reloadsBlindly } = this.#options
    return {
      newest: () => (keys === this.#present?.keys ? this.#read() : undefined),
      settled: () => {
        if (keys !== this.#present?.keys) return undefined
        if (this.#settled === undefined || !this.#debounce.waits) this.#settled = this.#read()
        return this.#settled
      },
      use: async (settings, isOnTrial) => {
        const { isDown: wasDown, starts } = supervisor
        keys.settings = settings
        keys.isSwitching = true
        await user.refresh(isOnTrial)
        if (keys.settings !== settings) return
        keys.isSwitching = false
        if (wasDown && supervisor.starts === starts) await (goodFiles?.restart() ?? supervisor.start())
      },
      problem: () => problemOf(user),
      // The supervisor words its verdicts itself, and gets only the public reason of a check.
      judge: (forMs, signal) =>
        supervisor.judge(forMs, signal).then((verdict) => (verdict === undefined ? undefined : trustedReason(verdict))),
      vitals: () => (goodFiles?.isRestoring === true ? { upMs: 0, check: 'pending' } : supervisor.vitals),
      hasStarted: () => supervisor.starts > 0,
      mayBeRunning: () => supervisor.isRunning || !supervisor.hasProgram,
      isUnchecked: () => supervisor.settings.check === 'none' && reloadsBlindly?.() === true,
      trust: (isGood) => {
        user.lastGood.trust(isGood)
        goodFiles?.trust(isGood)
      },
    }
  }
}
