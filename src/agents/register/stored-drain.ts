/**
 * Tracks the drain key of one instance in the store. While that key exists, the instance is out of service.
 *
 * The key is read before anything is registered, and again whenever `drain-watch.ts` reports a different value. Only these sequential,
 * linearizable reads change the state. The watch may lag, and would briefly put a drained instance back in service.
 */
import { drainDirectory } from '../../catalog/drain.ts'
import type { ServiceInstance } from '../../catalog/record.ts'
import { ClientError } from '../../client/errors.ts'
import { backoffMs, pause } from '../../platform/backoff.ts'
import type { AgentContext } from './context.ts'
import { isPermanentRejection } from './outage-log.ts'

const BACKOFF_MS_MAX = 5_000

export class StoredDrain {
  /** The reason for the drain. Undefined if the instance is not drained. */
  reason: string | undefined
  /** Whether the store has responded to a read at least once. */
  hasBeenRead = false
  /** The error of the last read, if it failed. */
  error: Error | undefined
  readonly #path: string
  readonly #context: AgentContext
  readonly #onRead: () => void
  readonly #shutdown = new AbortController()
  readonly #unsubscribe: (() => void) | undefined
  #needsRead = false
  #needsRemoval = false
  #reading: Promise<void> | undefined

  /** @param onRead Called after each read, but never after `close`. */
  constructor({ name, id }: ServiceInstance, context: AgentContext, onRead: () => void) {
    const directory = drainDirectory(context.settings.prefix, name)
    this.#path = `${directory}/${id}`
    this.#context = context
    this.#onRead = onRead
    this.#unsubscribe = context.drains?.subscribe(directory, (valueAt) => {
      if (this.#reading !== undefined || valueAt(this.#path) !== this.reason) void this.read()
    })
    void this.read()
  }

  /** Resolves when the read in progress has finished, or was cancelled by `close`. */
  async untilRead(): Promise<void> {
    await this.#reading
  }

  /** Reads the key, and retries until the store responds. */
  read(): Promise<void> {
    this.#needsRead = true
    this.#reading ??= this.#readUntilCurrent()
    return this.#reading
  }

  /** Deletes the drain key, and retries until the store responds. Without the permission to delete it, the drain stays. */
  async remove(): Promise<void> {
    if (this.reason === undefined) return
    this.#needsRemoval = true
    await this.read()
  }

  async close(): Promise<void> {
    this.#unsubscribe?.()
    this.#shutdown.abort()
    await this.#reading
  }

  async #readUntilCurrent(): Promise<void> {
    const { storeSemaphore, outageLog, settings } = this.#context
    const { signal } = this.#shutdown
    for (let failures = 0; this.#needsRead && !signal.aborted;) {
      try {
        await storeSemaphore.run(() => this.#readOnce(signal))
      } catch (error) {
        if (signal.aborted) break
        if (!(error instanceof ClientError)) throw error
        this.#needsRead = true
        this.error = error
        outageLog.recordFailure(error)
        failures += 1
        await pause(backoffMs(failures, Math.min(BACKOFF_MS_MAX, settings.refreshMs / 2)), signal)
      }
    }
    this.#reading = undefined
  }

  async #readOnce(signal: AbortSignal): Promise<void> {
    this.#needsRead = false
    try {
      if (this.#needsRemoval) {
        await this.#context.store.remove(this.#path, signal)
        this.#needsRemoval = false
      }
      const found = await this.#context.store.read(this.#path, signal)
      this.reason = found?.directory === false ? found.value : undefined
    } catch (error) {
      // An agent without read permission cannot be drained through the store, but still registers its instance.
      if (!isPermanentRejection(error)) throw error
      this.#needsRemoval = false
    }
    this.hasBeenRead = true
    this.error = undefined
    if (!signal.aborted) this.#onRead()
  }
}
