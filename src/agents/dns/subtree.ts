/**
 * Keeps a local copy of a store directory for the lifetime of the DNS server.
 *
 * The last known data is kept while no server is reachable or the credentials are rejected. If read permission is denied, the data is
 * dropped and the read is retried, since the permission may be granted again. The client handles failover and lost events.
 */

import { ACCESS_UNCONFIRMED } from '../../api.ts'
import type { FollowListener } from '../../catalog/followed-directory.ts'
import { FollowedDirectory } from '../../catalog/followed-directory.ts'
import type { ApiError } from '../../client/errors.ts'
import { isForbidden } from '../../client/errors.ts'
import type { Keys } from '../../client/keys/keys.ts'
import type { ViewDirectory } from '../../client/watch/view-directories.ts'
import { emptyViewDirectory } from '../../client/watch/view-directories.ts'
import { pause } from '../../platform/backoff.ts'
import { messageOf } from '../../platform/coded-error.ts'
import type { AgentLog } from '../log.ts'
import { FailoverGrace } from '../outage.ts'
import type { StateCache } from '../state-cache.ts'
import { CACHE_FALLBACK_MS } from '../state-cache.ts'
import { isDenied } from './errors.ts'

/** How long to wait before retrying after a refusal. */
const RETRY_INTERVAL_MS = 10_000
const DENIED_MESSAGE =
  'names below this directory are not answered: log in as a user who may read it, or let guests read it'
const FAILED_MESSAGE = 'this directory cannot be read: its names stay as they were'

export interface SubtreeChanges {
  /** The directories that changed, as paths relative to the root of the subtree. */
  readonly folders: readonly string[]
  /** Whether directories were added or removed. */
  readonly isStructural: boolean
}

export interface SubtreeOptions {
  readonly client: Keys
  readonly log: AgentLog
  readonly signal: AbortSignal
  readonly cache?: StateCache | undefined
  /**
   * Set for a directory that many users lack permission to read. If a cluster without a leader cannot confirm the denial, the directory
   * counts as empty, so that queries for other names can be answered.
   */
  readonly isOptional?: boolean
  /** Called with undefined if anything may have changed. */
  readonly onChange: (changes: SubtreeChanges | undefined) => void
}

/** A directory that we may not read counts as empty. */
export class FollowedSubtree extends FollowedDirectory {
  /** The highest store index so far. A zone's serial number must never decrease. */
  highestIndex = 0
  readonly done: Promise<void>

  constructor(directory: string, options: SubtreeOptions) {
    super(directory)
    this.done = this.#run(options)
  }

  async #fallBackToCache(cache: StateCache, signal: AbortSignal, onChange: SubtreeOptions['onChange']): Promise<void> {
    await pause(CACHE_FALLBACK_MS, signal)
    const cached = cache.get<{ readonly top: ViewDirectory; readonly index: number }>(this.path)
    if (this.hasView || cached === undefined || signal.aborted) return
    cache.logFallbackOnce()
    this.root = cached.top
    this.highestIndex = cached.index
    this.hasView = true
    onChange(undefined)
  }

  async #run({ client, signal, log, cache, onChange, isOptional }: SubtreeOptions): Promise<void> {
    const directory = this.path
    let loggedReason: string | undefined
    using grace = new FailoverGrace()
    const listener: FollowListener = {
      onView: ({ fresh, events, index }, isStructural) => {
        loggedReason = undefined
        cache?.set(directory, { top: this.root, index })
        this.highestIndex = Math.max(this.highestIndex, index)
        const from = directory === '/' ? 1 : directory.length + 1
        const folders = events.map(({ node: { key = '/' } }) => key.slice(from, key.lastIndexOf('/')))
        onChange(fresh ? undefined : { folders, isStructural })
      },
      onContact: (failure) => {
        if (failure !== undefined) {
          const fields = { directory, reason: failure.message }
          grace.fail(() => log.warn(fields, 'no server answers: serving the last known DNS records'))
        } else if (grace.end()) log.info({ directory }, 'a server answers again')
      },
    }
    const onContact = (failure: Error | undefined): void => {
      if (isOptional === true && cache?.get(directory) === undefined)
        this.hasView ||= failure?.message.includes(ACCESS_UNCONFIRMED) === true
    }
    if (cache !== undefined) void this.#fallBackToCache(cache, signal, onChange)
    while (!signal.aborted) {
      try {
        await this.follow(client, { signal, onContact }, listener)
      } catch (error) {
        if (signal.aborted) return
        // If the server gives no reason for the denial, the directory counts as empty only if it has never been read.
        const wasNeverRead = !this.hasView && cache?.get(directory) === undefined
        const isEmpty =
          isForbidden(error) || (wasNeverRead && isDenied(error) && (error as ApiError).login !== 'refused')
        const reason = messageOf(error)
        if (reason !== loggedReason) log.warn({ directory, reason }, isEmpty ? DENIED_MESSAGE : FAILED_MESSAGE)
        loggedReason = reason
        this.hasView ||= isEmpty || (wasNeverRead && !isDenied(error))
        if (isEmpty) {
          cache?.set(directory, { top: emptyViewDirectory(), index: this.highestIndex })
          this.root = emptyViewDirectory()
          onChange(undefined)
        }
      }
      await pause(RETRY_INTERVAL_MS, signal)
    }
  }
}
