/**
 * A command whose environment follows the store.
 *
 * Owns: when it is started, restarted or signalled. Leaves to others: the variables (environment), the process (supervised),
 * the keys.
 */

import { pause } from '../../platform/backoff.ts'
import type { StateCache } from '../state-cache.ts'
import { Debounce } from './debounce.ts'
import type { Wait } from './duration.ts'
import { type Environment, environmentOf, isSameEnvironment, mergeEnvironments } from './environment.ts'
import { reasonOf } from './errors.ts'
import type { Snapshot } from './feed.ts'
import type { Follower } from './follower.ts'
import { FollowedKeys, type Keys, type KeysUser, type Stager } from './keys.ts'
import { LastGood } from './last-good.ts'
import type { Supervised } from './supervised.ts'
import type { RenderLog } from './template-job.ts'

export interface EnvRunnerOptions {
  /** A variable of a later one takes the place of an earlier one's. */
  readonly prefixes: readonly string[]
  readonly upcase: boolean
  readonly wait: Wait
  /** A running command hears of a change after a random time up to this, so that its copies do not all go at once. Milliseconds. */
  readonly splayMs: number
  /** Sent at a change; undefined: the command is restarted. */
  readonly signal: NodeJS.Signals | undefined
  /** What the command has beside the keys, which win. */
  readonly env: NodeJS.ProcessEnv
  readonly command: Supervised
  readonly log: RenderLog
  readonly cache?: StateCache | undefined
}

const READER = 'env'
/** An environment with which the command has run for so long is good. */
const TRIAL_MS = 3_000

export class EnvRunner implements KeysUser {
  readonly #options: EnvRunnerOptions
  readonly lastGood: LastGood
  #present: Environment | undefined
  #problem: string | undefined
  #lookNow: () => void = () => undefined
  readonly #missing = new Set<string>()
  /** What is under way. */
  #busy: Promise<void> = Promise.resolve()

  constructor(options: EnvRunnerOptions) {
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

  /** Starts the command with keys that were read once. @throws RenderError when no process could have them. */
  start(keys: Keys): void {
    const { prefixes } = this.#options
    const snapshots = this.lastGood.read(READER, keys, prefixes) ?? []
    const environment = this.#environment(snapshots)
    this.#present = environment
    this.#options.command.start(this.#whole(environment))
    this.lastGood.keep(READER, prefixes, snapshots)
  }

  /** Follows the prefixes until the command has ended; resolves with its status. */
  async follow(follower: Follower, stager?: Stager): Promise<number> {
    const { prefixes, wait, command } = this.#options
    await follower.follow(new Set(prefixes))
    const keys = stager?.stage(follower, prefixes, this) ?? new FollowedKeys(follower)
    const over = new AbortController()
    this.#lookNow = () => this.#look(() => this.lastGood.read(READER, keys, prefixes), over.signal)
    const debounce = new Debounce(wait, this.#lookNow)
    const unlisten = prefixes.map((prefix) => follower.peek(prefix)?.listen(() => debounce.change()))
    unlisten.push(this.lastGood.afterPatience(READER, prefixes, () => debounce.change()))
    debounce.change()
    const status = await command.done
    for (const end of unlisten) end?.()
    debounce.stop()
    over.abort()
    await this.#busy
    return status
  }

  #look(read: () => readonly Snapshot[] | undefined, over: AbortSignal): void {
    const { prefixes, splayMs, log } = this.#options
    this.#busy = this.#busy.then(async () => {
      try {
        let snapshots = read()
        let news = this.#newsIn(snapshots)
        if (news !== undefined && this.#present !== undefined && splayMs > 0) {
          await pause(Math.random() * splayMs, over)
          snapshots = over.aborted ? undefined : read()
          news = this.#newsIn(snapshots)
        }
        if (news !== undefined) await this.#take(news.environment, news.index)
        if (snapshots !== undefined) this.lastGood.keep(READER, prefixes, snapshots, TRIAL_MS)
        this.#problem = undefined
      } catch (error) {
        const problem = reasonOf(error)
        if (problem !== this.#problem) log.error({}, `the command keeps its environment: ${problem}`)
        this.#problem = problem
      }
    })
  }

  #newsIn(
    snapshots: readonly Snapshot[] | undefined,
  ): { readonly environment: Environment; readonly index: number } | undefined {
    if (snapshots === undefined) return undefined
    const environment = this.#environment(snapshots)
    if (this.#present !== undefined && isSameEnvironment(this.#present, environment)) return undefined
    return { environment, index: Math.max(...snapshots.map(({ index }) => index)) }
  }

  async #take(environment: Environment, index: number): Promise<void> {
    const { command, log, signal } = this.#options
    if (this.#present === undefined) command.start(this.#whole(environment))
    else if (signal !== undefined) {
      log.info({ index, signal }, 'keys have changed: signalling the command')
      await command.tell(signal)
    } else {
      log.info({ index }, 'keys have changed: restarting the command')
      await command.restart(this.#whole(environment))
    }
    this.#present = environment
  }

  #environment(snapshots: readonly Snapshot[]): Environment {
    const { prefixes, upcase, log } = this.#options
    const layers = prefixes.map((prefix, at) => {
      const { missing, values } = snapshots[at] as Snapshot
      // Misspelt, perhaps; said when it is so at first, and when it comes to be so.
      if (missing && !this.#missing.has(prefix))
        log.warn({ prefix }, `${prefix} does not exist: the command gets no variables from it`)
      if (missing) this.#missing.add(prefix)
      else this.#missing.delete(prefix)
      return environmentOf(values, { prefix, upcase })
    })
    const environment = mergeEnvironments(layers)
    if (environment.hidden.length > 0) {
      log.warn({ keys: environment.hidden.slice(0, 10) }, 'other keys give the same variable and are used instead')
    }
    return environment
  }

  #whole({ variables }: Environment): NodeJS.ProcessEnv {
    return { ...this.#options.env, ...variables }
  }
}
