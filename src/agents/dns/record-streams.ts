/**
 * The hidden directories of the records of all services, followed over few connections.
 *
 * Owns: which of them share a stream, and what is done where the servers have none. Leaves to others: fail-over and lost events (the client),
 * telling of an outage (`subtree.ts`, which meets the same).
 */
import { setMaxListeners } from 'node:events'
import type { ValuesById } from '../../catalog/instance-list.ts'
import { readValues } from '../../catalog/reading.ts'
import type { ClusterClient } from '../../client/cluster-client.ts'
import { ApiError, isForbidden } from '../../client/errors.ts'
import type { FollowTogetherOptions } from '../../client/watch/follow.ts'
import { NoStreams } from '../../client/watch/stream.ts'
import { foldersOf } from '../../client/watch/view.ts'
import { pause } from '../../platform/backoff.ts'

/** Directories on one stream. When one joins, the others are read again. */
const GROUP_MAX = 64
/** Without streams each directory takes a connection. Those beyond are read every `AGAIN_MS`. */
const POLLS_MAX = 256
/** Also how long a refusal stands. Milliseconds. */
const AGAIN_MS = 10_000
/** Services that come within this time of each other join at once. Milliseconds. */
const GATHER_MS = 20

interface Group {
  readonly paths: Set<string>
  over?: AbortController
}

export class RecordStreams {
  readonly #client: ClusterClient
  readonly #signal: AbortSignal
  readonly #onRecords: (path: string, records: ValuesById) => void
  readonly #groups = new Set<Group>()
  readonly #running = new Set<Promise<unknown>>()
  #polls = 0

  /** @param onRecords Hears of each change. A directory that we may not read is empty. */
  constructor(client: ClusterClient, signal: AbortSignal, onRecords: (path: string, records: ValuesById) => void) {
    this.#client = client
    this.#signal = signal
    this.#onRecords = onRecords
  }

  /** From now on these are followed. Others may still be told of, until their stream begins anew. */
  follow(paths: Iterable<string>): void {
    const fresh = new Set(paths)
    for (const group of this.#groups) {
      for (const path of group.paths) if (!fresh.delete(path)) group.paths.delete(path)
      if (group.paths.size > 0) continue
      group.over?.abort()
      this.#groups.delete(group)
    }
    const grown = new Set<Group>()
    for (const path of fresh) {
      const group = [...this.#groups].find(({ paths }) => paths.size < GROUP_MAX) ?? { paths: new Set() }
      group.paths.add(path)
      this.#groups.add(group)
      grown.add(group)
    }
    for (const group of grown) this.#restart(group)
  }

  /** Call it after the signal has aborted. */
  async ended(): Promise<void> {
    await Promise.all(this.#running)
  }

  #restart(group: Group): void {
    group.over?.abort()
    group.over = new AbortController()
    const signal = AbortSignal.any([this.#signal, group.over.signal])
    // Each directory may wait on it.
    setMaxListeners(0, signal)
    this.#keep(this.#together([...group.paths], signal))
  }

  #keep(work: Promise<void>): void {
    this.#running.add(work)
    void work.then(() => this.#running.delete(work))
  }

  async #together(all: readonly string[], signal: AbortSignal): Promise<void> {
    await pause(GATHER_MS, signal)
    const paths = new Set(all)
    const separate = (path: string): void => {
      paths.delete(path)
      this.#keep(this.#alone(path, signal))
    }
    const onRefused = (path: string, error: Error): void => {
      // A refused login concerns all of them, and they stay together.
      if (error instanceof ApiError && error.login === 'refused') throw error
      separate(path)
    }
    while (!signal.aborted && paths.size > 0) {
      try {
        await this.#tell([...paths], { signal, onRefused })
      } catch (error) {
        // One path that is too long for a stream must not keep the others from being followed.
        if (error instanceof NoStreams || (error instanceof ApiError && error.status === 400))
          for (const path of paths) separate(path)
      }
      await pause(AGAIN_MS, signal)
    }
  }

  async #alone(path: string, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const mayPoll = this.#polls < POLLS_MAX
      if (mayPoll) this.#polls += 1
      try {
        if (mayPoll) await this.#tell([path], { signal })
        else this.#onRecords(path, (await readValues(this.#client, path, { signal })).values)
      } catch (error) {
        if (isForbidden(error)) this.#onRecords(path, new Map())
      }
      if (mayPoll) this.#polls -= 1
      await pause(AGAIN_MS, signal)
    }
  }

  async #tell(paths: readonly string[], options: FollowTogetherOptions): Promise<void> {
    for await (const views of this.#client.followTogether(paths, options)) {
      if (options.signal?.aborted === true) return
      for (const [path, { nodes }] of views) this.#onRecords(path, foldersOf(path, nodes).top.values)
    }
  }
}
