/**
 * Keeps the service registry (`registry.ts`) in sync with the store: it lists the services once, and then follows one stream of events.
 *
 * The stream includes the hidden records and drain keys. It begins at the oldest event that the server has, because only the past tells a
 * service that died from one that was stopped.
 */

import { signal } from '@preact/signals'
import { META_NAME } from '../../../src/catalog/layouts/services.ts'
import { DRAIN_NAME } from '../../../src/catalog/names.ts'
import type { ClusterTarget } from '../../api/http.ts'
import { followKeys, type KeyEvent, readHistoryRange, type WatchGap } from '../../api/keys.ts'
import { describeUnreadable } from '../../api/messages.ts'
import { retryUntilReachable } from '../../api/polling.ts'
import { HiddenReader } from './hidden-reader.ts'
import { readServices, streamsHiddenKeys } from './read-services.ts'
import { RegistrationLog } from './registration-log.ts'
import { HIDDEN_NAMES, ServiceRegistry } from './registry.ts'

/** Changes within this time are rendered together. */
const BATCH_MS = 100

/** All that is replaced when the services are read again. */
interface Loaded {
  readonly registry: ServiceRegistry
  readonly registrations: RegistrationLog
  readonly hidden: HiddenReader
  /** Whether the server has dropped older events from its history. */
  isHistoryTruncated: boolean
}

export class RegistrySync {
  /** Undefined until the first load. It stays while the server is unreachable. */
  loaded: Loaded | undefined
  /** Incremented whenever anything in `loaded` changes. */
  readonly version = signal(0)
  readonly isConnected = signal(true)
  /** Why the services are no longer followed, or an empty string. */
  readonly errorMessage = signal('')
  readonly directory: string
  readonly #cluster: ClusterTarget
  readonly #path: string
  #timer: ReturnType<typeof setTimeout> | undefined

  /** @param directory Holds the services. @param path What to follow: that directory, or one service in it. */
  constructor(cluster: ClusterTarget, directory: string, path: string) {
    this.#cluster = cluster
    this.directory = directory
    this.#path = path
  }

  /** Runs until the signal is aborted, or a read fails with an error that is not retried. */
  async run(stopSignal: AbortSignal): Promise<void> {
    while (!stopSignal.aborted) {
      const round = new AbortController()
      try {
        await this.#loadAndFollow(AbortSignal.any([stopSignal, round.signal]))
      } catch (error) {
        if (stopSignal.aborted) return
        // Nothing keeps the instances current from here on.
        this.loaded = undefined
        this.errorMessage.value = describeUnreadable(this.#path, error)
        return this.#notifyChanged()
      } finally {
        round.abort()
      }
    }
  }

  /** Resolves when events were missed, so that everything must be read again. */
  async #loadAndFollow(signal: AbortSignal): Promise<void> {
    const [cluster, path] = [this.#cluster, this.#path]
    const onConnection = (isConnected: boolean): void => {
      if (!signal.aborted) this.isConnected.value = isConnected
    }
    const read = <T>(request: (cluster: ClusterTarget, path: string, signal: AbortSignal) => Promise<T>): Promise<T> =>
      retryUntilReachable(
        () => request(cluster, path, signal),
        signal,
        () => onConnection(false),
      )
    // The warning stays up while the old instances are still shown.
    if (this.loaded !== undefined) onConnection(false)
    const listing = await read(readServices)
    const isStreamed = await read(streamsHiddenKeys)
    const registry = new ServiceRegistry(this.directory)
    const hidden = new HiddenReader(cluster, registry, signal, () => this.#notifyChanged())
    registry.load(listing, listing.hasHidden ? ['', ...HIDDEN_NAMES] : [''])
    // Without its record, any instance would be shown as passing.
    if (!listing.hasHidden) await hidden.read([META_NAME])
    signal.throwIfAborted()
    const loaded = { registry, registrations: new RegistrationLog(this.directory), hidden, isHistoryTruncated: false }
    this.loaded = loaded
    this.errorMessage.value = ''
    onConnection(true)
    this.#notifyChanged()
    if (!isStreamed) void hidden.poll(path)
    else if (!listing.hasHidden) void hidden.read([DRAIN_NAME])

    const onEvent = (event: KeyEvent): void => {
      const isPast = event.node.modifiedIndex <= listing.index
      loaded.registrations.add(event, isPast)
      const name = registry.apply(event, isPast)
      if (name !== undefined && !isStreamed) void hidden.refresh(name)
      this.#notifyChanged()
    }
    // A busy store drops its oldest events before the stream can begin there, so each attempt skips more of them.
    for (let skipped = 0; ; skipped = 4 * skipped + 100) {
      const fromIndex = Math.min((await read(readHistoryRange)).oldest + skipped, listing.index + 1)
      loaded.isHistoryTruncated = fromIndex > 1
      const attempt = new AbortController()
      let hasBegun = false
      await followKeys(cluster, path, {
        fromIndex,
        readAt: listing,
        signal: AbortSignal.any([signal, attempt.signal]),
        ...(isStreamed && { hiddenNames: HIDDEN_NAMES }),
        onEvent,
        // A member that streams hidden keys also tells when its store is another one, so a mere reconnection has lost nothing.
        onGap: (gap) => (gap === 'reconnected' && isStreamed) || attempt.abort(gap),
        onConnection: (isConnected) => {
          hasBegun ||= isConnected
          onConnection(isConnected)
          // Behind a proxy, the next member may be of an older release, which refuses this stream.
          if (!isConnected && isStreamed)
            streamsHiddenKeys(cluster, path, signal).then(
              (still) => still || attempt.abort(),
              () => {},
            )
        },
      })
      if (hasBegun || attempt.signal.reason !== ('cleared' satisfies WatchGap) || fromIndex > listing.index) return
    }
  }

  #notifyChanged(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined
      this.version.value += 1
    }, BATCH_MS)
  }
}
