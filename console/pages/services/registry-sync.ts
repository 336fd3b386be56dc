/**
 * Keeps the service registry (`registry.ts`) in sync with the store.
 *
 * One watch on the services directory delivers the addresses. Instance records (status, tags and so on) are hidden keys, which that watch
 * omits. A watch per service would need more connections than a browser allows, so records are watched only for the focused service, the
 * one that the user last selected. Other services' records are read again when one of their addresses changes, and all records are polled
 * periodically.
 */
import { signal } from '@preact/signals'
import { type ClusterTarget, HttpApiError } from '../../api/http.ts'
import { followKeys } from '../../api/keys.ts'
import {
  describeReadError,
  fetchHistoryRange,
  type HistoryRange,
  retryUntilReachable,
  runWhileVisible,
  sleepOrThrow,
} from './history.ts'
import { readRecords, readServices, type ServicesListing } from './read-services.ts'
import { RegistrationLog } from './registration-log.ts'
import { ServiceRegistry } from './registry.ts'

/** Changes within this time are rendered together. */
const BATCH_MS = 100
/** The minimum pause between two reads of all records. The pause grows so that reading takes at most a hundredth of the time. */
const RECORDS_POLL_MS_MIN = 5_000
const RECORDS_PAUSE_FACTOR = 100
/**
 * The delay before records are read again. Without transactions, an agent writes the status into the record just after it removes the
 * address.
 */
const RECORD_DELAY_MS = 100

export class RegistrySync {
  registry: ServiceRegistry
  registrations: RegistrationLog
  /** Incremented whenever `registry` or `registrations` changes. It is 0 until the first load. */
  readonly version = signal(0)
  readonly isConnected = signal(true)
  /** The message to show if the server refused the read, or an empty string. */
  readonly errorMessage = signal('')
  /** Whether the user may read the addresses but not the records. */
  readonly areRecordsDenied = signal(false)
  historyRange: HistoryRange | undefined
  readonly #cluster: ClusterTarget
  readonly #directory: string
  readonly #stopVisibilityListener: () => void
  #timer: ReturnType<typeof setTimeout> | undefined
  #runSignal: AbortSignal | undefined
  #runController: AbortController | undefined
  #focusWatch: AbortController | undefined
  #focusedName: string | undefined
  /** Services whose records may have changed. */
  readonly #staleServices = new Set<string>()
  #isRefreshing = false

  constructor(cluster: ClusterTarget, directory: string) {
    this.#cluster = cluster
    this.#directory = directory
    this.registry = new ServiceRegistry(directory)
    this.registrations = new RegistrationLog(directory)
    this.#stopVisibilityListener = runWhileVisible((visibleSignal) => this.#start(visibleSignal, true))
  }

  close(): void {
    this.#stopVisibilityListener()
    this.#runController?.abort()
    this.#focusWatch?.abort()
    clearTimeout(this.#timer)
  }

  /** Also watches the records of this service, in place of the previously focused one. */
  focusService(name: string): void {
    if (this.#focusedName === name) return
    this.#focusedName = name
    this.#watchFocusedService()
  }

  /** @param withHistory Whether to replay the server's history to find past registrations. */
  #start(visibleSignal: AbortSignal, withHistory: boolean): void {
    this.#runController?.abort()
    this.#runController = new AbortController()
    const runSignal = AbortSignal.any([visibleSignal, this.#runController.signal])
    this.#runSignal = runSignal
    this.#sync(runSignal, withHistory, () => this.#start(visibleSignal, false)).catch((error: unknown) => {
      if (runSignal.aborted) return
      if (!(error instanceof HttpApiError)) throw error
      this.errorMessage.value = describeReadError(this.#directory, error)
    })
  }

  async #sync(runSignal: AbortSignal, withHistory: boolean, onGap: () => void): Promise<void> {
    const onConnection = (isConnected: boolean): void => {
      if (!runSignal.aborted) this.isConnected.value = isConnected
    }
    const load = async (): Promise<[HistoryRange, ServicesListing]> => [
      await fetchHistoryRange(this.#cluster, this.#directory, runSignal),
      await readServices(this.#cluster, this.#directory, runSignal),
    ]
    const [historyRange, listing] = await retryUntilReachable(load, runSignal, onConnection)
    const { services, index, hasRecords } = listing
    this.errorMessage.value = ''
    this.registry = new ServiceRegistry(this.#directory)
    this.registry.load(services)
    if (withHistory) {
      this.historyRange = historyRange
      this.registrations = new RegistrationLog(this.#directory)
    }
    this.#notifyChanged()
    this.#watchFocusedService()
    this.#pollRecords(runSignal, hasRecords).catch(() => {})
    await followKeys(this.#cluster, this.#directory, {
      fromIndex: withHistory ? historyRange.oldest : index + 1,
      signal: runSignal,
      onConnection,
      onGap,
      onEvent: (event) => {
        if (runSignal.aborted) return
        const isPast = event.node.modifiedIndex <= index
        this.registrations.add(event, isPast)
        this.#notifyChanged()
        const name = isPast ? undefined : this.registry.apply(event)
        if (name !== undefined) this.#markStale(name, runSignal)
      },
    })
  }

  #notifyChanged(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined
      this.version.value += 1
    }, BATCH_MS)
  }

  /** Polls all records. Rejects when the signal is aborted, or on an error that is not an API error. */
  async #pollRecords(runSignal: AbortSignal, hasInitialRecords: boolean): Promise<void> {
    let tookMs = 0
    for (let isLoaded = hasInitialRecords; ; isLoaded = false) {
      const startMs = performance.now()
      if (!isLoaded) await this.#readAllRecords(runSignal)
      tookMs = performance.now() - startMs
      await sleepOrThrow(Math.max(RECORDS_POLL_MS_MIN, RECORDS_PAUSE_FACTOR * tookMs), runSignal)
    }
  }

  async #readAllRecords(runSignal: AbortSignal): Promise<void> {
    try {
      const { services, index, hasRecords } = await readServices(this.#cluster, this.#directory, runSignal)
      const names = new Set([...services.keys(), ...this.registry.services.map(({ name }) => name)])
      for (const name of names) {
        if (!hasRecords) await this.#readRecords(name, runSignal)
        else this.registry.setRecords(name, services.get(name)?.records ?? new Map(), index)
      }
      this.areRecordsDenied.value = false
      this.#notifyChanged()
    } catch (error) {
      runSignal.throwIfAborted()
      if (!(error instanceof HttpApiError)) throw error
      this.areRecordsDenied.value = error.status === 401 || error.status === 403
    }
  }

  async #readRecords(name: string, runSignal: AbortSignal): Promise<void> {
    const { records, index } = await readRecords(this.#cluster, this.#recordsPathOf(name), runSignal)
    runSignal.throwIfAborted()
    if (!this.registry.setRecords(name, records, index)) this.#markStale(name, runSignal)
    this.#notifyChanged()
  }

  #recordsPathOf(name: string): string {
    return `${this.#directory === '/' ? '' : this.#directory}/${name}/_meta`
  }

  /** Schedules a read of a service's records. Reads run one at a time, so that a burst of changes causes only one. */
  #markStale(name: string, runSignal: AbortSignal): void {
    this.#staleServices.add(name)
    if (this.#isRefreshing) return
    this.#isRefreshing = true
    this.#refreshStale(runSignal)
      // After a failed read, the next poll of all records picks up the changes.
      .catch(() => this.#staleServices.clear())
      .finally(() => {
        this.#isRefreshing = false
      })
  }

  async #refreshStale(runSignal: AbortSignal): Promise<void> {
    let tookMs = 0
    for (const name of this.#staleServices) {
      await sleepOrThrow(Math.max(RECORD_DELAY_MS, tookMs), runSignal)
      const startMs = performance.now()
      this.#staleServices.delete(name)
      await this.#readRecords(name, runSignal)
      tookMs = performance.now() - startMs
    }
  }

  #watchFocusedService(): void {
    this.#focusWatch?.abort()
    const name = this.#focusedName
    const runSignal = this.#runSignal
    if (name === undefined || runSignal === undefined || runSignal.aborted) return
    this.#focusWatch = new AbortController()
    const directory = this.#recordsPathOf(name)
    const focusSignal = AbortSignal.any([runSignal, this.#focusWatch.signal])
    followKeys(this.#cluster, directory, {
      signal: focusSignal,
      // Read the records again to pick up changes from before the watch was established.
      onConnection: (isConnected) => isConnected && !focusSignal.aborted && this.#markStale(name, runSignal),
      onGap: () => this.#markStale(name, runSignal),
      onEvent: ({ action, node }) => {
        const id = node.key.slice(directory.length + 1)
        if (focusSignal.aborted || node.dir === true || !node.key.startsWith(`${directory}/`)) return
        const isRemoved = action === 'expire' || action === 'delete' || action === 'compareAndDelete'
        this.registry.setRecord(name, id, isRemoved ? undefined : (node.value ?? ''), node.modifiedIndex)
        this.#notifyChanged()
      },
      // A permission error is reported by the poll of all records.
    }).catch(() => {})
  }
}
