/**
 * Follows paths, each once however many templates want it.
 *
 * Owns: the feeds and their loops, and the word of events that were lost. On muster all paths share one stream, so all feeds stand at one
 * index. Elsewhere each has a loop of its own. A path that cannot be followed (nobody may read it) is tried again, ever more seldom.
 */

import { NoStreams } from '../../client/watch/stream.ts'
import { pause } from '../../platform/backoff.ts'
import type { Log } from '../../platform/logger.ts'
import { Backoff } from './backoff.ts'
import { Feed, type FeedSource, type FeedView, readOnce } from './feed.ts'

export class Follower {
  readonly #source: FeedSource
  readonly #log: Log
  #feeds: ReadonlyMap<string, Feed> = new Map()
  #over = new AbortController()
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
  peek(path: string): Feed | undefined {
    return this.#feeds.get(path)
  }

  /** Follows these paths from now on, and no others. A feed that stays keeps what it holds until it is read again. */
  async follow(paths: ReadonlySet<string>): Promise<void> {
    if (paths.size === this.#feeds.size && [...paths].every((path) => this.#feeds.has(path))) return
    this.#over.abort()
    await this.#done
    this.#feeds = new Map([...paths].map((path) => [path, this.peek(path) ?? new Feed(path, this.#source)]))
    this.#over = new AbortController()
    this.#done = this.#run([...this.#feeds.values()], this.#over.signal)
  }

  close(): Promise<void> {
    return this.follow(new Set())
  }

  async #run(feeds: readonly Feed[], signal: AbortSignal): Promise<void> {
    while (feeds.length > 0 && !signal.aborted) {
      const refusal = await this.#loop(feeds, signal)
      if (refusal === undefined) return
      if (refusal.isTooLong) this.#log.warn({}, 'too many keys for one stream: a file may show a part of a transaction')
      const upgraded = new AbortController()
      const isUpgraded = (): boolean => {
        if (this.#source.hasStreams && !refusal.isTooLong) upgraded.abort()
        return upgraded.signal.aborted
      }
      const both = AbortSignal.any([signal, upgraded.signal])
      await Promise.all(feeds.map((feed) => this.#loop([feed], both, isUpgraded)))
    }
  }

  /** Until the signal aborts, or `isOver` says so of a view. @returns why these feeds cannot be followed together. */
  async #loop(feeds: readonly Feed[], signal: AbortSignal, isOver = () => false): Promise<NoStreams | undefined> {
    const backoff = new Backoff()
    while (!signal.aborted) {
      const again = new AbortController()
      const both = AbortSignal.any([signal, again.signal])
      const onRefused = (path: string, error: unknown): void => {
        this.peek(path)?.fail(error)
        if (feeds.length > 1) void this.#whenReadable(path, both).then(() => again.abort())
      }
      try {
        const take = this.#taker()
        const paths = feeds.map(({ path }) => path)
        for await (const views of this.#source.followTogether(paths, { quorum: true, signal: both, onRefused })) {
          if (isOver()) return undefined
          take(views)
          backoff.reset()
        }
      } catch (error) {
        if (error instanceof NoStreams) return error
        if (!signal.aborted) for (const feed of feeds) feed.fail(error)
      } finally {
        again.abort()
      }
      await pause(backoff.next(), signal)
    }
    return undefined
  }

  /** Hands the views of one following to their feeds. */
  #taker(): (views: ReadonlyMap<string, FeedView>) => void {
    let isFirst = true
    let isSaid = false
    return (views) => {
      const [path, view] = views.entries().next().value ?? []
      const isResync = view?.fresh === true && !isFirst && view.isAnew !== true
      if (isResync) this.#resyncs += 1
      // Said again only when there were events in between: a store that is too busy loses them again and again.
      if (isResync && !isSaid) {
        this.#log.warn(
          { path, index: view.index },
          'more changes happened than the store remembers: all keys were read again',
        )
      }
      isSaid = isResync
      isFirst = false
      for (const [each, seen] of views) this.peek(each)?.take(seen)
    }
  }

  /** The other paths go on meanwhile, and are not read again for nothing. */
  async #whenReadable(path: string, signal: AbortSignal): Promise<void> {
    const backoff = new Backoff()
    while (!signal.aborted) {
      await pause(backoff.next(), signal)
      if (await readOnce(this.#source, path, signal).catch(() => undefined)) return
    }
  }
}
