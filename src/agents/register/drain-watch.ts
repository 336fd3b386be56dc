/**
 * Follows the drains of all services of one agent.
 *
 * Owns: one stream for all their directories, and reading them in turn where the servers have no such streams. Leaves to others: what a
 * change means (`stored-drain.ts`), fail-over and lost events (the client).
 */
import { ClientError } from '../../client/errors.ts'
import type { FollowTogetherOptions, View } from '../../client/watch/follow.ts'
import { NoStreams } from '../../client/watch/stream.ts'
import { pause } from '../../platform/backoff.ts'
import { isRefusal } from './outage-log.ts'
import type { KeyStore } from './ports.ts'

/** Services that come and go within this time begin one new stream. Milliseconds. */
const TOGETHER_MS = 250
/** A directory that may not be read is tried again after this time. Milliseconds. */
const REFUSED_MS = 60_000
/** Drains of one service that are looked at in a reading. */
const DRAINS_MAX = 100_000

/** As `followTogether` of the client. */
export type FollowDirectories = (
  paths: readonly string[],
  options: FollowTogetherOptions,
) => AsyncIterable<ReadonlyMap<string, View>>

/** @param values What stands under a path of the directory, as far as the watch knows. */
type DrainListener = (values: (path: string) => string | undefined) => void

export class DrainWatch {
  readonly #follow: FollowDirectories
  readonly #store: KeyStore
  readonly #pollMs: number
  readonly #listeners = new Map<string, Set<DrainListener>>()
  #over: AbortController | undefined
  #timer: NodeJS.Timeout | undefined

  /** @param pollMs Time between readings where there is no stream. */
  constructor(follow: FollowDirectories, store: KeyStore, pollMs: number) {
    this.#follow = follow
    this.#store = store
    this.#pollMs = pollMs
  }

  /** @returns what ends it. With the last listener nothing runs any more. */
  follow(directory: string, listener: DrainListener): () => void {
    const listeners = this.#listeners.get(directory) ?? new Set()
    if (listeners.size === 0) this.#restartSoon()
    this.#listeners.set(directory, listeners.add(listener))
    return () => {
      if (!listeners.delete(listener) || listeners.size > 0) return
      // The stream keeps the directory until its next start.
      this.#listeners.delete(directory)
      if (this.#listeners.size > 0) return
      clearTimeout(this.#timer)
      this.#timer = undefined
      this.#over?.abort()
    }
  }

  #restartSoon(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined
      this.#over?.abort()
      this.#over = new AbortController()
      void this.#run([...this.#listeners.keys()], this.#over.signal)
    }, TOGETHER_MS)
  }

  async #run(directories: readonly string[], signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        await this.#stream(directories, signal)
      } catch (error) {
        // The registrations tell of a store that is away.
        if (!(signal.aborted || error instanceof ClientError)) throw error
      }
      await pause(this.#pollMs, signal)
    }
  }

  async #stream(directories: readonly string[], signal: AbortSignal): Promise<void> {
    const again = new AbortController()
    let timer: NodeJS.Timeout | undefined
    const onRefused = (): void => {
      timer ??= setTimeout(() => again.abort(), REFUSED_MS)
    }
    try {
      const options = { quorum: true, signal: AbortSignal.any([signal, again.signal]), onRefused }
      for await (const views of this.#follow(directories, options)) {
        for (const [directory, { nodes }] of views) this.#tell(directory, (path) => nodes.get(path)?.value)
      }
    } catch (error) {
      if (!(error instanceof NoStreams)) throw error
      for (const directory of directories) await this.#read(directory, signal)
    } finally {
      clearTimeout(timer)
    }
  }

  async #read(directory: string, signal: AbortSignal): Promise<void> {
    try {
      const values = await this.#store.list(directory, DRAINS_MAX, signal)
      this.#tell(directory, (path) => values.get(path))
    } catch (error) {
      if (!isRefusal(error)) throw error
    }
  }

  #tell(directory: string, values: Parameters<DrainListener>[0]): void {
    for (const listener of this.#listeners.get(directory) ?? []) listener(values)
  }
}
