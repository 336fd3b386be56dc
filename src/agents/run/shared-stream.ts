/**
 * Multiplexes everything that a process follows onto one stream: its configuration, its rollout group, and the keys that mark its instances
 * as drained.
 *
 * When a subscriber is added or removed, all paths are read again. Subscribers must consume a view without waiting for anything, since they
 * block the others.
 */

import type { ClientError } from '../../client/errors.ts'
import type { FollowTogetherOptions } from '../../client/watch/follow.ts'
import { NoStreams } from '../../client/watch/stream.ts'
import { pause } from '../../platform/backoff.ts'
import { scaledToHeap } from '../../platform/heap-scaling.ts'
import type { FeedSource, FeedView } from '../feeds/feed.ts'

/** Subscribers that are added within this time cause only one restart of the stream. */
const BATCH_DELAY_MS = 20
/** The size limit of one view. A rollout copies the configuration several times. */
const CHARS_MAX = scaledToHeap(128 * 1024 * 1024, 2)

type ViewsByPath = ReadonlyMap<string, FeedView>

export class SharedStream implements FeedSource {
  readonly get: FeedSource['get']
  readonly #client: FeedSource
  readonly #subscribers = new Set<StreamSubscriber>()
  #abortController = new AbortController()
  #running: Promise<void> = Promise.resolve()

  constructor(client: FeedSource) {
    this.#client = client
    this.get = client.get.bind(client)
  }

  get hasStreams(): boolean {
    return this.#client.hasStreams
  }

  /** Like the client's `followTogether`, but always with `quorum`. */
  async *followTogether(
    paths: readonly string[],
    options: FollowTogetherOptions,
  ): AsyncGenerator<ViewsByPath, void, void> {
    const subscriber = new StreamSubscriber(paths, options)
    this.#subscribers.add(subscriber)
    this.#restart()
    try {
      return yield* subscriber.views()
    } catch (error) {
      if (!(error instanceof NoStreams)) throw error
    } finally {
      this.#subscribers.delete(subscriber)
      this.#restart()
    }
    yield* this.#client.followTogether(paths, { ...options, charsMax: CHARS_MAX })
  }

  #restart(): void {
    this.#abortController.abort()
    this.#abortController = new AbortController()
    const { signal } = this.#abortController
    if (this.#subscribers.size > 0) this.#running = this.#running.then(() => this.#run(signal))
  }

  async #run(signal: AbortSignal): Promise<void> {
    await pause(BATCH_DELAY_MS, signal)
    if (signal.aborted) return
    const subscribers = [...this.#subscribers]
    const paths = [...new Set(subscribers.flatMap((subscriber) => [...subscriber.paths]))]
    const onRefused = (path: string, error: ClientError): void => {
      for (const subscriber of subscribers) subscriber.handleRefusedPath(path, error)
    }
    const options = { quorum: true, signal, onRefused, charsMax: CHARS_MAX }
    let isRestart = true
    let failure: unknown
    try {
      for await (const views of this.#client.followTogether(paths, options)) {
        await Promise.all(subscribers.map((subscriber) => subscriber.deliver(views, isRestart)))
        isRestart = false
      }
    } catch (error) {
      failure = error
    }
    if (!signal.aborted) for (const subscriber of subscribers) subscriber.end(failure)
  }
}

class StreamSubscriber {
  /** Paths that the server has refused are removed. */
  readonly paths: Set<string>
  readonly #options: FollowTogetherOptions
  #pending: { readonly views: ViewsByPath; readonly onConsumed: () => void } | undefined
  #ended: { readonly error: unknown } | undefined
  #wake: () => void = () => {}

  constructor(paths: readonly string[], options: FollowTogetherOptions) {
    this.paths = new Set(paths)
    this.#options = options
  }

  async *views(): AsyncGenerator<ViewsByPath, void, void> {
    const { signal } = this.#options
    const end = (): void => this.end()
    signal?.addEventListener('abort', end)
    try {
      while (this.#ended === undefined && signal?.aborted !== true) {
        if (this.#pending === undefined) await new Promise<void>((resolve) => (this.#wake = resolve))
        else {
          yield this.#pending.views
          this.#pending.onConsumed()
          this.#pending = undefined
        }
      }
      if (this.#ended?.error !== undefined) throw this.#ended.error
    } finally {
      signal?.removeEventListener('abort', end)
      this.end()
    }
  }

  /** Resolves when the subscriber has consumed its views. */
  async deliver(all: ViewsByPath, isRestart: boolean): Promise<void> {
    const own = [...all].filter(([path]) => this.paths.has(path))
    if (own.length === 0 || this.#ended !== undefined) return
    const views = new Map(own.map(([path, view]) => [path, isRestart ? { ...view, isRestart } : view]))
    await new Promise<void>((onConsumed) => {
      this.#pending = { views, onConsumed }
      this.#wake()
    })
  }

  handleRefusedPath(path: string, error: ClientError): void {
    if (!this.paths.delete(path)) return
    try {
      if (this.#options.onRefused === undefined) throw error
      this.#options.onRefused(path, error)
      if (this.paths.size === 0) this.end()
    } catch (thrown) {
      this.end(thrown)
    }
  }

  end(error?: unknown): void {
    this.#ended ??= { error }
    this.#pending?.onConsumed()
    this.#wake()
  }
}
