/**
 * Reads the hidden directories of services into a registry: once for a user who may not export them, and again and again from a server
 * whose stream omits them. A watch for each would need more connections than a browser allows.
 */

import pMap from 'p-map'
import { readRecordChanges, SERVICES_DIR } from '../../../src/attention/losses.ts'
import { mayHaveLosses } from '../../../src/attention/services.ts'
import { serviceDirectory } from '../../../src/catalog/layouts/services.ts'
import { isRoutable } from '../../../src/catalog/record.ts'
import { isDenied } from '../../../src/client/keys/past-events.ts'
import { pause } from '../../../src/platform/backoff.ts'
import { type ClusterTarget, readerOf } from '../../api/http.ts'
import { pollWhileVisible, retryUntilReachable } from '../../api/polling.ts'
import { readHidden, readServices } from './read-services.ts'
import { HIDDEN_NAMES, type HiddenName, type ServiceRegistry } from './registry.ts'

/** The browser's other two connections are left for the stream and the health check. */
const READS_AT_ONCE = 4
/** The delay before a service is read again. Without transactions, an agent writes the record just after it removes the address. */
const REFRESH_DELAY_MS = 100
const pauseMs = (tookMs: number): number => Math.min(Math.max(5_000, 10 * tookMs), 30_000)

/** No method rejects. */
export class HiddenReader {
  /** Whether the user may read the addresses but not the records. */
  isDenied = false
  readonly #cluster: ClusterTarget
  readonly #registry: ServiceRegistry
  readonly #signal: AbortSignal
  readonly #onChange: () => void
  readonly #staleNames = new Set<string>()
  #isRefreshing = false
  /** The instance lists whose service has not changed since its history was searched. */
  readonly #searched = new WeakSet<object>()

  constructor(cluster: ClusterTarget, registry: ServiceRegistry, signal: AbortSignal, onChange: () => void) {
    this.#cluster = cluster
    this.#registry = registry
    this.#signal = signal
    this.#onChange = onChange
  }

  async read(parts: readonly HiddenName[], names = this.#registry.names): Promise<void> {
    const readOne = async (name: string, part: HiddenName): Promise<void> => {
      const path = `${serviceDirectory(this.#registry.directory, name)}/${part}`
      try {
        const listing = await retryUntilReachable(() => readHidden(this.#cluster, path, this.#signal), this.#signal)
        if (!this.#registry.replace(name, part, listing)) void this.refresh(name)
      } catch (error) {
        // Any other refusal says that the directory cannot exist, as when its path is too long.
        this.isDenied ||= isDenied(error)
      }
    }
    for (const part of parts)
      await pMap(names, (name) => (this.isDenied ? undefined : readOne(name, part)), { concurrency: READS_AT_ONCE })
    this.#onChange()
  }

  /** Reads a service again soon. One batch runs at a time, so that a burst of changes causes few reads. */
  async refresh(name: string): Promise<void> {
    this.#staleNames.add(name)
    if (this.#isRefreshing) return
    this.#isRefreshing = true
    while (this.#staleNames.size > 0 && !this.#signal.aborted) {
      await pause(REFRESH_DELAY_MS, this.#signal)
      const names = [...this.#staleNames]
      this.#staleNames.clear()
      await this.read(HIDDEN_NAMES, names)
    }
    this.#isRefreshing = false
  }

  /** Polls for the changes that touch no address, until the signal is aborted. @param path The directory to list. */
  poll(path: string): Promise<void> {
    const readAll = async (): Promise<void> => {
      const listing = await readServices(this.#cluster, path, this.#signal)
      this.#registry.load(listing, listing.hasHidden ? HIDDEN_NAMES : [])
      await this.read(listing.hasHidden ? [] : HIDDEN_NAMES)
      if (this.#registry.directory === SERVICES_DIR) await this.#searchCrashes()
    }
    // The watch reports a lost connection or permission, and etcd has no history to search.
    return pollWhileVisible(this.#signal, () => readAll().catch(() => {}), pauseMs)
  }

  /** Only the past records tell a crash from a clean stop. */
  async #searchCrashes(): Promise<void> {
    const api = readerOf(this.#cluster, this.#signal)
    for (const { name, instances, changes } of this.#registry.services) {
      const serving = instances.filter(isRoutable).length
      if (this.#searched.has(instances) || !mayHaveLosses({ serving, lastRemovalMs: changes.lastRemovalMs }, api.nowMs))
        continue
      changes.records = await readRecordChanges(api, name)
      this.#searched.add(instances)
      this.#onChange()
    }
  }
}
