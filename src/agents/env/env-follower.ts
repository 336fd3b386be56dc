/** Follows keys as the environment variables of a program, and reports when they change. */

import { isDeepStrictEqual } from 'node:util'
import { pause } from '../../platform/backoff.ts'
import { messageOf } from '../../platform/coded-error.ts'
import type { Log } from '../../platform/logger.ts'
import { Debounce } from '../feeds/debounce.ts'
import type { DebounceWait } from '../feeds/duration.ts'
import { FallbackKeys } from '../feeds/fallback-keys.ts'
import type { Snapshot } from '../feeds/feed.ts'
import type { PathWatcher } from '../feeds/follower.ts'
import type { KeyConsumer, KeySource } from '../feeds/key-source.ts'
import { RenderError } from '../render/errors.ts'
import type { StateCache } from '../state-cache.ts'
import { environmentOf, mergeEnvironments, namedKeys, type ProgramEnvironment } from './environment.ts'

export interface EnvFollowerOptions {
  /** Variables from a later prefix override those from an earlier one. */
  readonly prefixes: readonly string[]
  /** The prefixes that need not exist. Any other missing prefix is an error, because it may be misspelt. */
  readonly optionalPrefixes: readonly string[]
  /**
   * Whether the agent takes part in a rollout group (`--group`). A version that is rolled out records only keys, so an empty directory
   * cannot be distinguished from a missing one.
   */
  readonly isInGroup: boolean
  /** Convert variable names to upper case. */
  readonly upcase: boolean
  readonly wait: DebounceWait
  /**
   * A change is applied to a running command after a random delay of up to this many milliseconds, so that its instances do not all restart
   * at once.
   */
  readonly splayMs: number
  /** Also called with the initial variables. If it throws, the program still has the old ones. */
  readonly onChange: (variables: ProgramEnvironment) => Promise<void>
  readonly log: Log
  readonly cache?: StateCache | undefined
}

const CONSUMER_NAME = 'env'
/** An environment counts as good once the command has run with it for this long. */
const TRIAL_MS = 3_000

export class EnvFollower implements KeyConsumer {
  readonly #options: EnvFollowerOptions
  readonly fallback: FallbackKeys
  /** The key that each of the newest variables comes from. */
  keysByVariable: ReadonlyMap<string, string> = new Map()
  #current: ProgramEnvironment | undefined
  #problem: string | undefined
  #checkNow: () => void = () => undefined
  readonly #missingPrefixes = new Set<string>()
  /** The update in progress. */
  #updating: Promise<void> = Promise.resolve()

  constructor(options: EnvFollowerOptions) {
    this.#options = options
    this.fallback = new FallbackKeys(options.log, options.cache)
  }

  get problem(): string | undefined {
    return this.#problem
  }

  refresh(): Promise<void> {
    this.#checkNow()
    return this.#updating
  }

  /** Builds the variables from keys that were read once. @throws RenderError if the program must not start with them. */
  readOnce(keys: KeySource): ProgramEnvironment {
    const { prefixes } = this.#options
    const snapshots = this.fallback.read(CONSUMER_NAME, keys, prefixes) ?? []
    const variables = this.#buildEnvironment(snapshots)
    this.fallback.recordGood(CONSUMER_NAME, prefixes, snapshots)
    return variables
  }

  /** Runs until the signal aborts. @param follower Must already follow the prefixes. */
  follow(follower: PathWatcher, keys: KeySource, signal: AbortSignal): void {
    if (signal.aborted) return
    const { prefixes, wait } = this.#options
    this.#checkNow = () =>
      this.#checkForChange(
        () => (signal.aborted ? undefined : this.fallback.read(CONSUMER_NAME, keys, prefixes)),
        signal,
      )
    const debounce = new Debounce(wait, this.#checkNow)
    const unlisten = prefixes.map((prefix) => follower.feedOf(prefix)?.listen(() => debounce.recordChange()))
    unlisten.push(this.fallback.afterGracePeriod(CONSUMER_NAME, prefixes, () => debounce.recordChange()))
    debounce.recordChange()
    signal.addEventListener('abort', () => {
      for (const end of unlisten) end?.()
      debounce.stop()
    })
  }

  #checkForChange(read: () => readonly Snapshot[] | undefined, signal: AbortSignal): void {
    const { prefixes, splayMs, log } = this.#options
    this.#updating = this.#updating.then(async () => {
      try {
        let snapshots = read()
        let update = this.#detectChange(snapshots)
        if (update !== undefined && this.#current !== undefined && splayMs > 0) {
          await pause(Math.random() * splayMs, signal)
          snapshots = read()
          update = this.#detectChange(snapshots)
        }
        if (update !== undefined) await this.#options.onChange(update)
        this.#current = update ?? this.#current
        if (snapshots !== undefined && !signal.aborted)
          this.fallback.recordGood(CONSUMER_NAME, prefixes, snapshots, TRIAL_MS)
        this.#problem = undefined
      } catch (error) {
        const problem = messageOf(error)
        const consequence =
          this.#current === undefined ? 'the command is not started yet' : 'the command keeps its environment'
        if (problem !== this.#problem) log.error({}, `${consequence}: ${problem}`)
        this.#problem = problem
      }
    })
  }

  #detectChange(snapshots: readonly Snapshot[] | undefined): ProgramEnvironment | undefined {
    const environment = snapshots && this.#buildEnvironment(snapshots)
    return isDeepStrictEqual(this.#current, environment) ? undefined : environment
  }

  #buildEnvironment(snapshots: readonly Snapshot[]): ProgramEnvironment {
    const { prefixes, upcase } = this.#options
    const layers = prefixes.map((prefix, at) => {
      const { missing, values } = snapshots[at] as Snapshot
      const layer = environmentOf(values, { prefix, upcase })
      this.#checkPresence(prefix, missing, Object.keys(layer).length === 0)
      return layer
    })
    const variables = mergeEnvironments(layers)
    this.keysByVariable = new Map(
      prefixes.flatMap((prefix, at) => namedKeys((snapshots[at] as Snapshot).values, { prefix, upcase })),
    )
    return variables
  }

  #checkPresence(prefix: string, isMissing: boolean, isEmpty: boolean): void {
    const { optionalPrefixes, isInGroup, log } = this.#options
    if (!optionalPrefixes.includes(prefix) && (isMissing || (isEmpty && isInGroup))) {
      const problem = `${prefix} ${isMissing ? 'does not exist' : 'has no keys in this version'}`
      throw new RenderError(
        'MUSTER_RENDER_KEY_MISSING',
        `${problem}: correct it, store keys there, or give --allow-missing`,
      )
    }
    if (isMissing && !this.#missingPrefixes.has(prefix))
      log.info({ prefix }, `${prefix} does not exist: the command gets no variables from it`)
    if (isMissing) this.#missingPrefixes.add(prefix)
    else this.#missingPrefixes.delete(prefix)
  }
}
