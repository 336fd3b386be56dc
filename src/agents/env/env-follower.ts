/** Follows keys as the variables of a program, and says when they have changed. */

import { isDeepStrictEqual } from 'node:util'
import { pause } from '../../platform/backoff.ts'
import { messageOf } from '../../platform/coded-error.ts'
import type { Log } from '../../platform/logger.ts'
import { Debounce } from '../render/debounce.ts'
import type { Wait } from '../render/duration.ts'
import { RenderError } from '../render/errors.ts'
import type { Snapshot } from '../render/feed.ts'
import type { Follower } from '../render/follower.ts'
import type { Keys, KeysUser } from '../render/keys.ts'
import { LastGood } from '../render/last-good.ts'
import type { StateCache } from '../state-cache.ts'
import { type Environment, environmentOf, mergeEnvironments } from './environment.ts'

export interface EnvFollowerOptions {
  /** A variable of a later one takes the place of an earlier one's. */
  readonly prefixes: readonly string[]
  /** Those of the prefixes that need not exist. Any other that is missing may be misspelt. */
  readonly optional: readonly string[]
  /** A version of a group records only keys. So a copy cannot tell an empty directory from one that was missing in its version. */
  readonly isInGroup: boolean
  readonly upcase: boolean
  readonly wait: Wait
  /** A running command hears of a change after a random time up to this, so that its copies do not all go at once. Milliseconds. */
  readonly splayMs: number
  /** Gets the first variables too. If it throws, the program still has the old ones. */
  readonly onChange: (variables: Environment, index: number) => Promise<void>
  readonly log: Log
  readonly cache?: StateCache | undefined
}

const READER = 'env'
/** An environment with which the command has run for so long is good. */
const TRIAL_MS = 3_000

export class EnvFollower implements KeysUser {
  readonly #options: EnvFollowerOptions
  readonly lastGood: LastGood
  #present: Environment | undefined
  #problem: string | undefined
  #lookNow: () => void = () => undefined
  readonly #missing = new Set<string>()
  /** What is under way. */
  #busy: Promise<void> = Promise.resolve()

  constructor(options: EnvFollowerOptions) {
    this.#options = options
    this.lastGood = new LastGood(options.log, options.cache)
  }

  get problem(): string | undefined {
    return this.#problem
  }

  refresh(): Promise<void> {
    this.#lookNow()
    return this.#busy
  }

  /** The variables of keys that were read once. @throws RenderError when the program must not start with them. */
  once(keys: Keys): Environment {
    const { prefixes } = this.#options
    const snapshots = this.lastGood.read(READER, keys, prefixes) ?? []
    const variables = this.#environment(snapshots)
    this.lastGood.keep(READER, prefixes, snapshots)
    return variables
  }

  /** Until the signal aborts. @param follower Follows the prefixes already. */
  follow(follower: Follower, keys: Keys, over: AbortSignal): void {
    if (over.aborted) return
    const { prefixes, wait } = this.#options
    this.#lookNow = () =>
      this.#look(() => (over.aborted ? undefined : this.lastGood.read(READER, keys, prefixes)), over)
    const debounce = new Debounce(wait, this.#lookNow)
    const unlisten = prefixes.map((prefix) => follower.peek(prefix)?.listen(() => debounce.change()))
    unlisten.push(this.lastGood.afterPatience(READER, prefixes, () => debounce.change()))
    debounce.change()
    over.addEventListener('abort', () => {
      for (const end of unlisten) end?.()
      debounce.stop()
    })
  }

  #look(read: () => readonly Snapshot[] | undefined, over: AbortSignal): void {
    const { prefixes, splayMs, log } = this.#options
    this.#busy = this.#busy.then(async () => {
      try {
        let snapshots = read()
        let news = this.#newsIn(snapshots)
        if (news !== undefined && this.#present !== undefined && splayMs > 0) {
          await pause(Math.random() * splayMs, over)
          snapshots = read()
          news = this.#newsIn(snapshots)
        }
        if (news !== undefined) await this.#take(news.environment, news.index)
        if (snapshots !== undefined && !over.aborted) this.lastGood.keep(READER, prefixes, snapshots, TRIAL_MS)
        this.#problem = undefined
      } catch (error) {
        const problem = messageOf(error)
        const standing =
          this.#present === undefined ? 'the command is not started yet' : 'the command keeps its environment'
        if (problem !== this.#problem) log.error({}, `${standing}: ${problem}`)
        this.#problem = problem
      }
    })
  }

  #newsIn(
    snapshots: readonly Snapshot[] | undefined,
  ): { readonly environment: Environment; readonly index: number } | undefined {
    if (snapshots === undefined) return undefined
    const environment = this.#environment(snapshots)
    if (this.#present !== undefined && isDeepStrictEqual(this.#present, environment)) return undefined
    return { environment, index: Math.max(...snapshots.map(({ index }) => index)) }
  }

  async #take(environment: Environment, index: number): Promise<void> {
    await this.#options.onChange(environment, index)
    this.#present = environment
  }

  #environment(snapshots: readonly Snapshot[]): Environment {
    const { prefixes, upcase } = this.#options
    const layers = prefixes.map((prefix, at) => {
      const { missing, values } = snapshots[at] as Snapshot
      const layer = environmentOf(values, { prefix, upcase })
      this.#checkPresence(prefix, missing, Object.keys(layer).length === 0)
      return layer
    })
    return mergeEnvironments(layers)
  }

  #checkPresence(prefix: string, isMissing: boolean, isEmpty: boolean): void {
    const { optional, isInGroup, log } = this.#options
    if (!optional.includes(prefix) && (isMissing || (isEmpty && isInGroup))) {
      const problem = `${prefix} ${isMissing ? 'does not exist' : 'has no keys in this version'}`
      throw new RenderError(
        'MUSTER_RENDER_KEY_MISSING',
        `${problem}: correct it, store keys there, or give --allow-missing`,
      )
    }
    if (isMissing && !this.#missing.has(prefix))
      log.info({ prefix }, `${prefix} does not exist: the command gets no variables from it`)
    if (isMissing) this.#missing.add(prefix)
    else this.#missing.delete(prefix)
  }
}
