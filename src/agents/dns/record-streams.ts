/**
 * Watches the metadata records of all services over a small number of connections. Each service keeps its records in a hidden directory,
 * which needs its own watch.
 *
 * Directories are grouped into shared event streams. If the servers do not support streams, each directory is watched or polled separately.
 * The client handles failover and lost events, and `subtree.ts` logs outages.
 */
import { setMaxListeners } from 'node:events'
import type { ValuesById } from '../../catalog/instance-list.ts'
import { readValues } from '../../catalog/read-services.ts'
import type { ClusterClient } from '../../client/cluster-client.ts'
import { ApiError, isForbidden } from '../../client/errors.ts'
import type { FollowTogetherOptions } from '../../client/watch/follow.ts'
import { NoStreams } from '../../client/watch/stream.ts'
import { directoryTreeOf } from '../../client/watch/view.ts'
import { pause } from '../../platform/backoff.ts'

/** The most directories on one stream. When a directory is added, the others in its group are read again. */
const GROUP_MAX = 64
/** Without streams, each directory needs its own connection. Directories beyond this limit are read every `RETRY_INTERVAL_MS`. */
const SINGLE_WATCHES_MAX = 256
/** The interval for polling, and for retrying after a refusal. */
const RETRY_INTERVAL_MS = 10_000
/** Services that appear within this time of each other cause only one restart of the stream. */
const DEBOUNCE_MS = 20

interface StreamGroup {
  readonly paths: Set<string>
  abortController?: AbortController
}

export class RecordStreams {
  readonly #client: ClusterClient
  readonly #signal: AbortSignal
  readonly #onRecords: (path: string, records: ValuesById) => void
  readonly #groups = new Set<StreamGroup>()
  readonly #running = new Set<Promise<unknown>>()
  #singleWatches = 0

  /** @param onRecords Called on each change. A directory that we may not read is reported as empty. */
  constructor(client: ClusterClient, signal: AbortSignal, onRecords: (path: string, records: ValuesById) => void) {
    this.#client = client
    this.#signal = signal
    this.#onRecords = onRecords
  }

  /** Sets the directories to watch. Removed directories may still be reported until their stream restarts. */
  follow(paths: Iterable<string>): void {
    const added = new Set(paths)
    for (const group of this.#groups) {
      for (const path of group.paths) if (!added.delete(path)) group.paths.delete(path)
      if (group.paths.size > 0) continue
      group.abortController?.abort()
      this.#groups.delete(group)
    }
    const changedGroups = new Set<StreamGroup>()
    for (const path of added) {
      const group = [...this.#groups].find(({ paths }) => paths.size < GROUP_MAX) ?? { paths: new Set() }
      group.paths.add(path)
      this.#groups.add(group)
      changedGroups.add(group)
    }
    for (const group of changedGroups) this.#restart(group)
  }

  /** Resolves when all watches have stopped. Call it after the signal has aborted. */
  async waitUntilStopped(): Promise<void> {
    await Promise.all(this.#running)
  }

  #restart(group: StreamGroup): void {
    group.abortController?.abort()
    group.abortController = new AbortController()
    const signal = AbortSignal.any([this.#signal, group.abortController.signal])
    // Every directory may add a listener to the signal.
    setMaxListeners(0, signal)
    this.#track(this.#followGroup([...group.paths], signal))
  }

  #track(work: Promise<void>): void {
    this.#running.add(work)
    void work.then(() => this.#running.delete(work))
  }

  async #followGroup(all: readonly string[], signal: AbortSignal): Promise<void> {
    await pause(DEBOUNCE_MS, signal)
    const paths = new Set(all)
    const followSeparately = (path: string): void => {
      paths.delete(path)
      this.#track(this.#followSingle(path, signal))
    }
    const onRefused = (path: string, error: Error): void => {
      // Rejected credentials affect all directories, so the group is not split.
      if (error instanceof ApiError && error.login === 'refused') throw error
      followSeparately(path)
    }
    while (!signal.aborted && paths.size > 0) {
      try {
        await this.#streamRecords([...paths], { signal, onRefused })
      } catch (error) {
        // One path that is too long for a stream must not keep the others from being followed.
        if (error instanceof NoStreams || (error instanceof ApiError && error.status === 400))
          for (const path of paths) followSeparately(path)
      }
      await pause(RETRY_INTERVAL_MS, signal)
    }
  }

  async #followSingle(path: string, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const mayWatch = this.#singleWatches < SINGLE_WATCHES_MAX
      if (mayWatch) this.#singleWatches += 1
      try {
        if (mayWatch) await this.#streamRecords([path], { signal })
        else this.#onRecords(path, (await readValues(this.#client, path, { signal })).values)
      } catch (error) {
        if (isForbidden(error)) this.#onRecords(path, new Map())
      }
      if (mayWatch) this.#singleWatches -= 1
      await pause(RETRY_INTERVAL_MS, signal)
    }
  }

  async #streamRecords(paths: readonly string[], options: FollowTogetherOptions): Promise<void> {
    for await (const views of this.#client.followTogether(paths, options)) {
      if (options.signal?.aborted === true) return
      for (const [path, { nodes }] of views) this.#onRecords(path, directoryTreeOf(path, nodes).root.values)
    }
  }
}
