/**
 * Delivers the environment variables and the files of one program as a single configuration.
 *
 * A version reaches the program with one restart or one reload, after all files are written. A restart happens only when the rollout gives
 * this instance its update slot. At any other time all instances would restart at once, for the same reason.
 */

import { isDeepStrictEqual } from 'node:util'
import { messageOf } from '../../platform/coded-error.ts'
import type { Log } from '../../platform/logger.ts'
import { EnvFollower } from '../env/env-follower.ts'
import type { DebounceWait } from '../render/duration.ts'
import type { PathWatcher } from '../render/follower.ts'
import type { KeyConsumer, KeySource, RolloutGate } from '../render/key-source.ts'
import type { StateCache } from '../state-cache.ts'
import type { Supervisor } from '../supervisor/supervisor.ts'

type EnvVariables = Readonly<Record<string, string>>

export interface ConfigurationOptions {
  readonly supervisor: Supervisor
  readonly group: RolloutGate
  readonly prefixes: readonly string[]
  /** The prefixes that need not exist. */
  readonly optionalPrefixes: readonly string[]
  /** Convert variable names to upper case. */
  readonly upcase: boolean
  readonly wait: DebounceWait
  /** The program's other environment variables. Variables from keys override them. */
  readonly baseEnv: () => NodeJS.ProcessEnv
  /** Sent when a file has changed. Undefined: the program is restarted. */
  readonly reloadSignal: NodeJS.Signals | undefined
  /** The keys are read with a login, so other users of this machine may not be allowed to see them. */
  readonly hasLogin: boolean
  readonly cache: StateCache | undefined
  readonly log: Log
}

export class ProgramConfiguration implements RolloutGate, KeyConsumer {
  readonly lastGood = {
    setTrusted: (isTrusted: boolean): void => {
      for (const part of [this.#env, this.#files]) part?.lastGood.setTrusted(isTrusted)
    },
  }
  readonly #options: ConfigurationOptions
  readonly #env: EnvFollower
  #files: KeyConsumer | undefined
  #areFilesReady = false
  #variables: EnvVariables | undefined
  /** The variables of the last version that reached the program. Undefined until the program has started. */
  #delivered: EnvVariables | undefined
  /** The signals or the restart that changed files still require. */
  readonly #pendingActions = new Set<NodeJS.Signals | 'restart'>()
  #isSwitching = false
  #refreshCount = 0
  #deliveryError: string | undefined

  constructor(options: ConfigurationOptions) {
    this.#options = options
    const onChange = async (variables: EnvVariables): Promise<void> => {
      this.#variables = variables
      await this.#startIfComplete()
    }
    this.#env = new EnvFollower({ ...options, isInGroup: true, splayMs: 0, onChange })
  }

  get problem(): string | undefined {
    return this.#files?.problem ?? this.#env.problem ?? this.#deliveryError
  }

  get failedTemplate(): KeyConsumer['failedTemplate'] {
    return this.#files?.failedTemplate
  }

  /** Call this once. @param paths The paths that the files use, and the prefixes. */
  attach(follower: PathWatcher, paths: readonly string[], files?: KeyConsumer): KeySource {
    const { group, supervisor } = this.#options
    this.#files = files
    this.#areFilesReady = files === undefined
    const keys = group.attach(follower, paths, this)
    this.#env.follow(follower, keys, supervisor.shutdownSignal)
    return keys
  }

  /** Call this when every file has been written once. */
  async filesReady(): Promise<void> {
    this.#areFilesReady = true
    await this.#startIfComplete()
  }

  /** Implements `ReloadPorts.notifyChild`. */
  async fileChanged(signal = this.#options.reloadSignal): Promise<boolean> {
    const { supervisor, log } = this.#options
    if (!supervisor.isRunning) return false
    if (!this.#isSwitching && signal !== undefined) return supervisor.reload(signal)
    if (!this.#isSwitching)
      log.warn({}, 'a file has changed outside a rollout: the program reads it at its next restart')
    this.#pendingActions.add(signal ?? 'restart')
    return true
  }

  async refresh(isOnTrial = false): Promise<void> {
    this.#deliveryError = undefined
    this.#isSwitching = true
    const refresh = ++this.#refreshCount
    await Promise.all([this.#files?.refresh(), this.#env.refresh()])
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

  async #deliver(): Promise<void> {
    const { supervisor, baseEnv, reloadSignal, log } = this.#options
    const signals = [...this.#pendingActions].filter((one) => one !== 'restart')
    const isReloaded = reloadSignal !== undefined && signals.length > 0
    const restarts =
      this.#pendingActions.has('restart') || (!isReloaded && !isDeepStrictEqual(this.#variables, this.#delivered))
    this.#pendingActions.clear()
    this.#delivered = this.#variables
    supervisor.env = { ...baseEnv(), ...this.#variables }
    if (restarts) {
      log.info({}, `${supervisor.isRunning ? 'restarting' : 'starting'} the program`)
      return supervisor.start()
    }
    for (const signal of signals) if (await supervisor.reload(signal)) log.info({ signal }, 'reloaded the program')
  }
}
