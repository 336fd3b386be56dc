/**
 * Watches the drain directories of all services of one agent, with a single event stream. A key in such a directory takes an instance out
 * of service.
 *
 * If the servers do not support streams, it polls the directories one by one. `stored-drain.ts` interprets the changes.
 */
import { ClientError } from '../../client/errors.ts'
import type { FollowTogetherOptions, View } from '../../client/watch/follow.ts'
import { NoStreams } from '../../client/watch/stream.ts'
import { pause } from '../../platform/backoff.ts'
import { isPermanentRejection } from './outage-log.ts'
import type { KeyStore } from './ports.ts'

/** Services added within this time cause only one restart of the stream. */
const RESTART_DELAY_MS = 250
/** A directory that could not be read for lack of permission is retried after this time. */
const REFUSED_RETRY_MS = 60_000
/** The most drain keys of one service that a poll reads. */
const DRAINS_MAX = 100_000

/** The signature of the client's `followTogether`. */
export type FollowDirectories = (
  paths: readonly string[],
  options: FollowTogetherOptions,
) => AsyncIterable<ReadonlyMap<string, View>>

/** @param valueAt Returns the last known value of a key in the directory. */
type DrainListener = (valueAt: (path: string) => string | undefined) => void

export class DrainWatch {
  readonly #follow: FollowDirectories
  readonly #store: KeyStore
  readonly #pollMs: number
  readonly #listeners = new Map<string, Set<DrainListener>>()
  #abortController: AbortController | undefined
  #timer: NodeJS.Timeout | undefined

  /** @param pollMs The poll interval if the servers do not support streams. */
  constructor(follow: FollowDirectories, store: KeyStore, pollMs: number) {
    this.#follow = follow
    this.#store = store
    this.#pollMs = pollMs
  }

  /** @returns a function that unsubscribes. The watch stops when the last listener has unsubscribed. */
  subscribe(directory: string, listener: DrainListener): () => void {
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
      this.#abortController?.abort()
    }
  }

  #restartSoon(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined
      this.#abortController?.abort()
      this.#abortController = new AbortController()
      void this.#run([...this.#listeners.keys()], this.#abortController.signal)
    }, RESTART_DELAY_MS)
  }

  async #run(directories: readonly string[], signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        await this.#stream(directories, signal)
      } catch (error) {
        // An unreachable store is logged by the registrations, so it is ignored here.
        if (!(signal.aborted || error instanceof ClientError)) throw error
      }
      await pause(this.#pollMs, signal)
    }
  }

  async #stream(directories: readonly string[], signal: AbortSignal): Promise<void> {
    const restart = new AbortController()
    let timer: NodeJS.Timeout | undefined
    const onRefused = (): void => {
      timer ??= setTimeout(() => restart.abort(), REFUSED_RETRY_MS)
    }
    try {
      const options = { quorum: true, signal: AbortSignal.any([signal, restart.signal]), onRefused }
      for await (const views of this.#follow(directories, options)) {
        for (const [directory, { nodes }] of views) this.#notify(directory, (path) => nodes.get(path)?.value)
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
      this.#notify(directory, (path) => values.get(path))
    } catch (error) {
      if (!isPermanentRejection(error)) throw error
    }
  }

  #notify(directory: string, values: Parameters<DrainListener>[0]): void {
    for (const listener of this.#listeners.get(directory) ?? []) listener(values)
  }
}
