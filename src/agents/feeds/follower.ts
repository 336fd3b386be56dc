/**
 * Follows a set of paths, each only once however many templates use it, and logs when events were lost.
 *
 * With muster all paths share one stream, so all feeds are at the same index. With etcd each path has its own loop. A path that cannot be
 * followed, for example for lack of permission, is retried with backoff.
 */

import { NoStreams } from '../../client/watch/stream.ts'
import { pause } from '../../platform/backoff.ts'
import type { Log } from '../../platform/logger.ts'
import { Backoff } from './backoff.ts'
import { type FeedSource, type FeedView, PathFeed, readSnapshot } from './feed.ts'

export class PathWatcher {
  readonly #source: FeedSource
  readonly #log: Log
  #feeds: ReadonlyMap<string, PathFeed> = new Map()
  #abortController = new AbortController()
  #done: Promise<void> = Promise.resolve()
  #resyncs = 0

  constructor(source: FeedSource, log: Log) {
    this.#source = source
    this.#log = log
  }

  /** How often a path was read again because events had been lost. */
  get resyncs(): number {
    return this.#resyncs
  }

  /** The feed of a path that is followed. */
  feedOf(path: string): PathFeed | undefined {
    return this.#feeds.get(path)
  }

  /** Replaces the set of followed paths. A feed that remains keeps its contents until it is read again. */
  async follow(paths: ReadonlySet<string>): Promise<void> {
    if (paths.size === this.#feeds.size && [...paths].every((path) => this.#feeds.has(path))) return
    this.#abortController.abort()
    await this.#done
    this.#feeds = new Map([...paths].map((path) => [path, this.feedOf(path) ?? new PathFeed(path, this.#source)]))
    this.#abortController = new AbortController()
    this.#done = this.#run([...this.#feeds.values()], this.#abortController.signal)
  }

  close(): Promise<void> {
    return this.follow(new Set())
  }

  async #run(feeds: readonly PathFeed[], signal: AbortSignal): Promise<void> {
    while (feeds.length > 0 && !signal.aborted) {
      const noStreamError = await this.#loop(feeds, signal)
      if (noStreamError === undefined) return
      if (noStreamError.isTooLong)
        this.#log.warn({}, 'too many keys for one stream: a file may show a part of a transaction')
      const upgraded = new AbortController()
      const isUpgraded = (): boolean => {
        if (this.#source.hasStreams && !noStreamError.isTooLong) upgraded.abort()
        return upgraded.signal.aborted
      }
      const combinedSignal = AbortSignal.any([signal, upgraded.signal])
      await Promise.all(feeds.map((feed) => this.#loop([feed], combinedSignal, isUpgraded)))
    }
  }

  /** Runs until the signal aborts, or `shouldStop` returns true after an update. @returns the reason if these feeds cannot share a stream. */
  async #loop(
    feeds: readonly PathFeed[],
    signal: AbortSignal,
    shouldStop = () => false,
  ): Promise<NoStreams | undefined> {
    const backoff = new Backoff()
    while (!signal.aborted) {
      const restart = new AbortController()
      const combinedSignal = AbortSignal.any([signal, restart.signal])
      const onRefused = (path: string, error: unknown): void => {
        this.feedOf(path)?.fail(error)
        if (feeds.length > 1) void this.#whenReadable(path, combinedSignal).then(() => restart.abort())
      }
      try {
        const dispatch = this.#createDispatcher()
        const paths = feeds.map(({ path }) => path)
        for await (const views of this.#source.followTogether(paths, {
          quorum: true,
          signal: combinedSignal,
          onRefused,
        })) {
          if (shouldStop()) return undefined
          dispatch(views)
          backoff.reset()
        }
      } catch (error) {
        if (error instanceof NoStreams) return error
        if (!signal.aborted) for (const feed of feeds) feed.fail(error)
      } finally {
        restart.abort()
      }
      await pause(backoff.nextDelayMs(), signal)
    }
    return undefined
  }

  /** Returns a function that passes the views of one stream to their feeds. */
  #createDispatcher(): (views: ReadonlyMap<string, FeedView>) => void {
    let isFirst = true
    let wasLogged = false
    return (views) => {
      const [path, view] = views.entries().next().value ?? []
      const isResync = view?.fresh === true && !isFirst && view.isRestart !== true
      if (isResync) this.#resyncs += 1
      // Consecutive resyncs are logged only once, because a store that is too busy loses events repeatedly.
      if (isResync && !wasLogged) {
        this.#log.warn(
          { path, index: view.index },
          'the watch could not resume, as after a restore or a burst of changes: all keys were read again',
        )
      }
      wasLogged = isResync
      isFirst = false
      for (const [viewPath, pathView] of views) this.feedOf(viewPath)?.update(pathView)
    }
  }

  /** Polls one path until it is readable. The other paths are still followed meanwhile, and are not read again needlessly. */
  async #whenReadable(path: string, signal: AbortSignal): Promise<void> {
    const backoff = new Backoff()
    while (!signal.aborted) {
      await pause(backoff.nextDelayMs(), signal)
      if (await readSnapshot(this.#source, path, signal).catch(() => undefined)) return
    }
  }
}
