/**
 * A directory of the store that is followed, for as long as the server of names runs.
 *
 * Owns: going on whatever happens: what is known stands while no server can be asked. Without the right to read it, it is forgotten
 * and asked for again, since rights come back. Leaves to others: fail-over and lost events (the client), what the keys mean.
 */
import type { Keys } from '../../client/keys.ts'
import { pause } from '../../platform/backoff.ts'
import type { AgentLog } from '../log.ts'
import { isDenied } from './errors.ts'
import { type Change, emptyFolder, type Folder, KeyTree } from './key-tree.ts'

/** How long a refusal stands before the store is asked again. Milliseconds. */
const REFUSED_MS = 10_000
const DENIED = 'names below this directory are not answered: log in as a user who may read it, or let guests read it'
const FAILED = 'this directory cannot be read: its names stay as they were'

export interface SubtreeOptions {
  readonly client: Keys
  readonly log: AgentLog
  readonly signal: AbortSignal
  /** Undefined: anything may have changed. */
  readonly onChange: (changes: readonly Change[] | undefined) => void
}

export class Subtree {
  /** Whether it is known what stands there. A directory that we may not read counts as empty. */
  isKnown = false
  /** Store index of what is known. */
  index = 0
  readonly done: Promise<void>
  readonly #directory: string
  readonly #options: SubtreeOptions
  readonly #tree: KeyTree
  #isAway = false
  /** Why it could not be read, which is told once. */
  #reason: string | undefined

  constructor(directory: string, options: SubtreeOptions) {
    this.#directory = directory
    this.#options = options
    this.#tree = new KeyTree(directory)
    this.done = this.#run()
  }

  get top(): Folder {
    return this.#tree.top
  }

  async #run(): Promise<void> {
    const { signal, log } = this.#options
    while (!signal.aborted) {
      try {
        await this.#follow()
        if (signal.aborted) return
      } catch (error) {
        if (signal.aborted) return
        const reason = error instanceof Error ? error.message : String(error)
        if (reason !== this.#reason) log.warn({ directory: this.#directory, reason }, isDenied(error) ? DENIED : FAILED)
        this.#reason = reason
        this.isKnown = true
        if (isDenied(error)) this.#forget()
      }
      await pause(REFUSED_MS, signal)
    }
  }

  async #follow(): Promise<void> {
    const { client, signal, onChange } = this.#options
    const views = client.follow(this.#directory, { signal, onContact: (failure) => this.#turn(failure) })
    for await (const view of views) {
      const changes = this.#tree.take(view)
      this.index = Math.max(this.index, view.index)
      this.isKnown = true
      this.#reason = undefined
      onChange(changes)
    }
  }

  #forget(): void {
    this.#tree.top = emptyFolder()
    this.#options.onChange(undefined)
  }

  #turn(failure: Error | undefined): void {
    const isAway = failure !== undefined
    if (this.#isAway === isAway) return
    this.#isAway = isAway
    const { log } = this.#options
    const directory = this.#directory
    if (isAway)
      log.warn({ directory, reason: failure.message }, 'no server answers: serving the last known DNS records')
    else log.info({ directory }, 'a server answers again')
  }
}
