/**
 * One stream for all that a process follows: its configuration, its group and its drains.
 *
 * When a reader comes or goes, all paths are read again. Readers must take a view without waiting for anything, since they hold up the others.
 */

import type { ClientError } from '../../client/errors.ts'
import type { FollowTogetherOptions } from '../../client/watch/follow.ts'
import { NoStreams } from '../../client/watch/stream.ts'
import { pause } from '../../platform/backoff.ts'
import { scaledToHeap } from '../../platform/heap-scaling.ts'
import type { FeedSource, FeedView } from '../render/feed.ts'

/** Readers that come within this time begin one stream. */
const GATHER_MS = 20
/** Of one view. A rollout copies the configuration several times. */
const CHARS_MAX = scaledToHeap(128 * 1024 * 1024, 2)

type Views = ReadonlyMap<string, FeedView>

export class SharedStream implements FeedSource {
  readonly get: FeedSource['get']
  readonly #client: FeedSource
  readonly #readers = new Set<Reader>()
  #over = new AbortController()
  #running: Promise<void> = Promise.resolve()

  constructor(client: FeedSource) {
    this.#client = client
    this.get = client.get.bind(client)
  }

  get hasStreams(): boolean {
    return this.#client.hasStreams
  }

  /** As the client's, always with `quorum`. */
  async *followTogether(paths: readonly string[], options: FollowTogetherOptions): AsyncGenerator<Views, void, void> {
    const reader = new Reader(paths, options)
    this.#readers.add(reader)
    this.#restart()
    try {
      return yield* reader.views()
    } catch (error) {
      if (!(error instanceof NoStreams)) throw error
    } finally {
      this.#readers.delete(reader)
      this.#restart()
    }
    yield* this.#client.followTogether(paths, { ...options, charsMax: CHARS_MAX })
  }

  #restart(): void {
    this.#over.abort()
    this.#over = new AbortController()
    const { signal } = this.#over
    if (this.#readers.size > 0) this.#running = this.#running.then(() => this.#run(signal))
  }

  async #run(signal: AbortSignal): Promise<void> {
    await pause(GATHER_MS, signal)
    if (signal.aborted) return
    const readers = [...this.#readers]
    const paths = [...new Set(readers.flatMap((reader) => [...reader.paths]))]
    const onRefused = (path: string, error: ClientError): void => {
      for (const reader of readers) reader.refuse(path, error)
    }
    const options = { quorum: true, signal, onRefused, charsMax: CHARS_MAX }
    let isAnew = true
    let failure: unknown
    try {
      for await (const views of this.#client.followTogether(paths, options)) {
        await Promise.all(readers.map((reader) => reader.give(views, isAnew)))
        isAnew = false
      }
    } catch (error) {
      failure = error
    }
    if (!signal.aborted) for (const reader of readers) reader.end(failure)
  }
}

class Reader {
  /** Without those that were refused. */
  readonly paths: Set<string>
  readonly #options: FollowTogetherOptions
  #pending: { readonly views: Views; readonly taken: () => void } | undefined
  #ended: { readonly error: unknown } | undefined
  #wake: () => void = () => {}

  constructor(paths: readonly string[], options: FollowTogetherOptions) {
    this.paths = new Set(paths)
    this.#options = options
  }

  async *views(): AsyncGenerator<Views, void, void> {
    const { signal } = this.#options
    const end = (): void => this.end()
    signal?.addEventListener('abort', end)
    try {
      while (this.#ended === undefined && signal?.aborted !== true) {
        if (this.#pending === undefined) await new Promise<void>((resolve) => (this.#wake = resolve))
        else {
          yield this.#pending.views
          this.#pending.taken()
          this.#pending = undefined
        }
      }
      if (this.#ended?.error !== undefined) throw this.#ended.error
    } finally {
      signal?.removeEventListener('abort', end)
      this.end()
    }
  }

  /** Resolves when the reader has taken its part. */
  async give(all: Views, isAnew: boolean): Promise<void> {
    const own = [...all].filter(([path]) => this.paths.has(path))
    if (own.length === 0 || this.#ended !== undefined) return
    const views = new Map(own.map(([path, view]) => [path, isAnew ? { ...view, isRestart: isAnew } : view]))
    await new Promise<void>((taken) => {
      this.#pending = { views, taken }
      this.#wake()
    })
  }

  refuse(path: string, error: ClientError): void {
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
    this.#pending?.taken()
    this.#wake()
  }
}
