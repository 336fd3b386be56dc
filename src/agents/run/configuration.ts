/**
 * Delivers the environment variables and the files of one program as a single configuration. Both parts are optional.
 *
 * The program starts when all parts are complete. A version of a rollout reaches it with one restart or one reload, after all files are
 * written.
 */

import { isDeepStrictEqual } from 'node:util'
import { messageOf } from '../../platform/coded-error.ts'
import type { Log } from '../../platform/logger.ts'
import { EnvFollower, type EnvFollowerOptions } from '../env/env-follower.ts'
import type { ProgramEnvironment } from '../env/environment.ts'
import type { PathWatcher } from '../feeds/follower.ts'
import { FollowedKeys, type KeyConsumer, type KeySource, type RolloutGate } from '../feeds/key-source.ts'
import type { RenderAgent } from '../render/agent.ts'
import type { RolloutGroup } from '../rollout/group.ts'
import type { StateCache } from '../state-cache.ts'
import type { Supervisor } from '../supervisor/supervisor.ts'
import type { FileRollback } from './file-rollback.ts'
import { type Delivery, hasChangeOutsideFiles } from './variable-changes.ts'

export type VariableSettings = Pick<EnvFollowerOptions, 'prefixes' | 'optionalPrefixes' | 'upcase' | 'wait' | 'splayMs'>

/** How a change reaches the running program. Without a signal, it is restarted. */
export interface ChangeRules {
  /** For changed variables. */
  readonly variableSignal?: NodeJS.Signals | undefined
  /** For a changed file. A template's own `reload_signal` overrides it, unless `alwaysRestarts`. */
  readonly fileSignal?: NodeJS.Signals | undefined
  readonly alwaysRestarts?: boolean
  /** A restart waits for this instance's update slot. At any other time all instances would restart at once, for the same reason. */
  readonly restartsOnlyInRollouts?: boolean
}

export interface ConfigurationOptions extends ChangeRules {
  readonly supervisor: Supervisor
  readonly group: RolloutGroup | undefined
  readonly variables: VariableSettings | undefined
  /** Builds the program's complete environment. */
  readonly environmentOf: (variables: ProgramEnvironment) => NodeJS.ProcessEnv
  readonly cache: StateCache | undefined
  readonly log: Log
}

export class ProgramConfiguration implements RolloutGate, KeyConsumer {
  readonly fallback = {
    setTrusted: (isTrusted: boolean): void => {
      for (const part of [this.#env?.fallback, this.#files?.fallback, this.#rollback]) part?.setTrusted(isTrusted)
    },
  }
  readonly #options: ConfigurationOptions
  readonly #env: EnvFollower | undefined
  #files: RenderAgent | undefined
  #rollback: FileRollback | undefined
  #areFilesReady = false
  #variables: ProgramEnvironment | undefined
  /** The last version that reached the program. Undefined until the program has started. */
  #delivered: Delivery | undefined
  /** The signals or the restart that changed files still require. */
  readonly #pendingActions = new Set<NodeJS.Signals | 'restart'>()
  #isSwitching = false
  #refreshCount = 0
  #deliveryError: string | undefined

  constructor(options: ConfigurationOptions) {
    const { variables, group, cache, log, restartsOnlyInRollouts } = options
    this.#options = options
    const onChange = async (changed: ProgramEnvironment): Promise<void> => {
      this.#variables = changed
      if (this.#delivered === undefined) await this.#startIfComplete()
      else if (!this.#isSwitching && restartsOnlyInRollouts !== true) await this.#deliver()
    }
    this.#env = variables && new EnvFollower({ ...variables, isInGroup: group !== undefined, onChange, cache, log })
    this.#variables = variables === undefined ? {} : undefined
  }

  get problem(): string | undefined {
    return this.#files?.problem ?? this.#env?.problem ?? this.#deliveryError
  }

  get failedTemplate(): KeyConsumer['failedTemplate'] {
    return this.#files?.failedTemplate
  }

  get reloadsUnchecked(): boolean {
    const isChecked = this.#files?.jobs.some(({ resource }) => resource.checkCommand !== undefined)
    return this.#options.fileSignal !== undefined && isChecked === false
  }

  useFiles(files: RenderAgent, rollback: FileRollback | undefined): void {
    this.#files = files
    this.#rollback = rollback
  }

  /** Follows the keys. With variables, call it only once. @param paths The paths that the files use, and the prefixes. */
  attach(follower: PathWatcher, paths: readonly string[]): KeySource {
    const { group, supervisor } = this.#options
    const keys = group?.attach(follower, paths, this) ?? new FollowedKeys(follower)
    this.#env?.follow(follower, keys, supervisor.shutdownSignal)
    return keys
  }

  /** Call this when every file has been written once, or there are none. @param keys The variables' keys, if they are not followed. */
  async start(keys?: KeySource): Promise<void> {
    if (keys !== undefined) this.#variables = this.#env?.readOnce(keys)
    this.#areFilesReady = true
    await this.#startIfComplete()
  }

  /** Implements `ReloadPorts.notifyChild`. A program that is not running reads the file when it starts. */
  async fileChanged(templateSignal: NodeJS.Signals | undefined): Promise<boolean> {
    const { supervisor, fileSignal, alwaysRestarts, restartsOnlyInRollouts, log } = this.#options
    const signal = alwaysRestarts === true ? undefined : (templateSignal ?? fileSignal)
    if (!supervisor.isRunning) return false
    if (!this.#isSwitching && signal !== undefined) return supervisor.reload(signal)
    this.#pendingActions.add(signal ?? 'restart')
    if (this.#isSwitching) return true
    if (restartsOnlyInRollouts !== true) await this.#deliver()
    else log.warn({}, 'a file has changed outside a rollout: the program reads it at its next restart')
    return true
  }

  async refresh(isOnTrial = false): Promise<void> {
    this.#deliveryError = undefined
    this.#isSwitching = true
    const refresh = ++this.#refreshCount
    await Promise.all([this.#files?.refresh(), this.#env?.refresh()])
    // A rollback may have started while this trial was being applied.
    if (refresh !== this.#refreshCount) return
    this.#isSwitching = false
    if (this.#delivered === undefined) return this.#startIfComplete()
    // A rollback is delivered even if a part of it fails.
    if (isOnTrial && this.problem !== undefined) return
    await this.#deliver().catch((error: unknown) => {
      this.#deliveryError = messageOf(error)
    })
  }

  async #startIfComplete(): Promise<void> {
    if (this.#delivered === undefined && this.#variables !== undefined && this.#areFilesReady && !this.#isSwitching)
      await this.#deliver()
  }

  /** @throws Error if we lack permission to signal the program. */
  async #deliver(): Promise<void> {
    const { supervisor, environmentOf, variableSignal, log } = this.#options
    const before = this.#delivered
    const delivery: Delivery = {
      variables: this.#variables ?? {},
      keysByVariable: this.#env?.keysByVariable ?? new Map(),
      keysInFiles: this.#files?.keysOfChild ?? new Set(),
    }
    const actions = new Set(this.#pendingActions)
    if (before === undefined) actions.add('restart')
    else if (this.#needsVariables(before, delivery)) actions.add(variableSignal ?? 'restart')
    this.#pendingActions.clear()
    this.#delivered = delivery
    supervisor.env = environmentOf(delivery.variables)
    try {
      if (actions.has('restart')) {
        if (supervisor.isRunning) log.info({}, 'restarting the program')
        this.#rollback?.endRun()
        return await supervisor.start()
      }
      for (const signal of actions as Set<NodeJS.Signals>)
        if (await supervisor.reload(signal)) log.info({ signal }, 'reloaded the program')
    } catch (error) {
      this.#delivered = before
      throw error
    }
  }

  /** Whether the program would miss a part of the change if it kept its variables. A rollout would then confirm values that never ran. */
  #needsVariables(before: Delivery, after: Delivery): boolean {
    const isReloading = this.#options.fileSignal !== undefined && this.#pendingActions.size > 0
    return isReloading ? hasChangeOutsideFiles(before, after) : !isDeepStrictEqual(before.variables, after.variables)
  }
}
