/**
 * Implements `--group`: puts a rollout participant between the store and the files or environment of an agent.
 *
 * The participants of a group that follow the same paths form a cohort. If the agent starts to follow other paths, its participant moves to
 * another cohort.
 */

import type { NewestVersion } from '../../rollout/new-round.ts'
import { Debounce } from '../feeds/debounce.ts'
import type { DebounceWait } from '../feeds/duration.ts'
import type { PathWatcher } from '../feeds/follower.ts'
import { FollowedKeys, type KeyConsumer, type KeySource, type RolloutGate } from '../feeds/key-source.ts'
import { Participant } from './participant.ts'
import type { ManagedProgram, ParticipantOptions } from './ports.ts'
import { diagnosisOf } from './problem.ts'
import { VersionedKeys } from './versioned-keys.ts'

export interface GroupOptions extends Omit<ParticipantOptions, 'paths' | 'program'> {
  /** Keys with a TTL are rolled out too, unless their path is exempt from rollouts (`--live`). */
  readonly rollsOutTtlKeys?: boolean
  /** Changes within this debounce time become one version. */
  readonly wait: DebounceWait
}

export class RolloutGroup implements RolloutGate {
  readonly #options: GroupOptions
  readonly #debounce: Debounce
  #current:
    | { readonly keys: VersionedKeys; readonly participant: Participant; readonly unlisten: readonly (() => void)[] }
    | undefined
  /** A cache. Undefined means that the keys must be read again. */
  #newest: NewestVersion | undefined
  /**
   * The newest version when the debounce last fired. It is kept because, when instances come and go, the next burst of changes may begin
   * before the coordinator reads it.
   */
  #debounced: NewestVersion | undefined
  #leaving: Promise<unknown> = Promise.resolve()
  #isClosed = false

  constructor(options: GroupOptions) {
    this.#options = options
    this.#debounce = new Debounce(options.wait, () => {
      this.#debounced = this.#readNewest()
      this.#current?.participant.wake()
    })
    options.supervisor.mayRecover = () => this.#current?.participant.mayRecover === true
    // The supervisor is in the middle of a call, which a new task must not interrupt.
    options.supervisor.on('step', () => queueMicrotask(() => this.#current?.participant.observeProgram()))
    options.supervisor.shutdownSignal.addEventListener('abort', () => void this.close())
  }

  /** Whether the group rolls the program back if it fails now. */
  get isOnTrial(): boolean {
    return this.#current?.participant.isOnTrial === true
  }

  attach(follower: PathWatcher, followed: readonly string[], consumer: KeyConsumer): KeySource {
    const { group, log } = this.#options
    const keys = new VersionedKeys(
      new FollowedKeys(follower),
      followed,
      this.#options.live,
      log,
      this.#options.rollsOutTtlKeys,
    )
    const { paths, live } = keys
    if (JSON.stringify(paths) === JSON.stringify(this.#current?.keys.paths)) return this.#current?.keys as KeySource
    this.#leave()
    if (this.#isClosed || this.#options.supervisor.shutdownSignal.aborted) return keys
    if (paths.length === 0)
      log.warn({ group }, 'all followed keys are service instances or --live: no change will wait for a turn')
    const changed = (): void => {
      this.#newest = undefined
      this.#debounce.recordChange()
      this.#current?.participant.wake()
    }
    const unlisten = paths.flatMap((path) => follower.feedOf(path)?.listen(changed) ?? [])
    this.#current = {
      keys,
      unlisten,
      participant: new Participant({ ...this.#options, paths, live, program: this.#programOf(keys, consumer) }),
    }
    return keys
  }

  /** Call this when the result of the option `traffic` may have changed. */
  wake(): void {
    this.#current?.participant.wake()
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
    this.#debounced = undefined
  }

  #readNewest(): NewestVersion | undefined {
    this.#newest ??= this.#current?.keys.newest()
    return this.#newest
  }

  #programOf(keys: VersionedKeys, consumer: KeyConsumer): ManagedProgram {
    const { supervisor } = this.#options
    return {
      newest: () => (keys === this.#current?.keys ? this.#readNewest() : undefined),
      debounced: () => {
        if (keys !== this.#current?.keys) return undefined
        if (this.#debounced === undefined || !this.#debounce.isPending) this.#debounced = this.#readNewest()
        return this.#debounced
      },
      applySettings: async (settings, isOnTrial) => {
        const { isDown: wasDown, startCount } = supervisor
        keys.settings = settings
        keys.isSwitching = true
        await consumer.refresh(isOnTrial)
        if (keys.settings === settings) {
          keys.isSwitching = false
          if (wasDown && supervisor.startCount === startCount) await supervisor.start()
        }
        return supervisor.hasProgram && supervisor.startCount > startCount
      },
      cached: () => (supervisor.startCount > 0 || !supervisor.hasProgram ? keys.cached() : undefined),
      problem: () => diagnosisOf(consumer),
      isUnchecked: () => supervisor.settings.check === 'none' && consumer.reloadsUnchecked === true,
      setTrusted: (isGood) => consumer.fallback.setTrusted(isGood),
    }
  }
}
