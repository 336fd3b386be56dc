/**
 * Whether the store asks for one instance to be drained.
 *
 * Owns: reading its key, before anything is registered and whenever the watch says that it differs. Leaves to others: the watch
 * (`drain-watch.ts`), what follows from a drain (announcement).
 *
 * Only linearizable reads count, one after the other. The watch may lag behind them, and would put a drained instance back for a moment.
 */
import { drainDirectory } from '../../catalog/drain.ts'
import type { ServiceInstance } from '../../catalog/record.ts'
import { ClientError } from '../../client/errors.ts'
import { backoffMs, pause } from '../../platform/backoff.ts'
import type { AgentContext } from './context.ts'
import { isRefusal } from './outage-log.ts'

const BACK_OFF_MS_MAX = 5_000

export class StoredDrain {
  /** Undefined: it is not drained. */
  reason: string | undefined
  /** Whether the store has answered once. */
  isKnown = false
  /** Why it has not. */
  error: Error | undefined
  readonly #path: string
  readonly #around: AgentContext
  readonly #onRead: () => void
  readonly #over = new AbortController()
  readonly #stopFollowing: (() => void) | undefined
  #isDoubted = false
  #isUnwanted = false
  #reading: Promise<void> | undefined

  /** @param onRead Called after each reading, never after `close`. */
  constructor({ name, id }: ServiceInstance, around: AgentContext, onRead: () => void) {
    const directory = drainDirectory(around.settings.prefix, name)
    this.#path = `${directory}/${id}`
    this.#around = around
    this.#onRead = onRead
    this.#stopFollowing = around.drains?.follow(directory, (values) => {
      if (this.#reading !== undefined || values(this.#path) !== this.reason) void this.read()
    })
    void this.read()
  }

  /** Resolves when the reading that is under way has ended, or is given up by `close`. */
  async settled(): Promise<void> {
    await this.#reading
  }

  /** Reads the key, and tries until the store answers. */
  read(): Promise<void> {
    this.#isDoubted = true
    this.#reading ??= this.#readUntilSure()
    return this.#reading
  }

  /** Takes the drain out of the store, and tries until the store answers. Without the right to, the drain stays. */
  async remove(): Promise<void> {
    if (this.reason === undefined) return
    this.#isUnwanted = true
    await this.read()
  }

  async close(): Promise<void> {
    this.#stopFollowing?.()
    this.#over.abort()
    await this.#reading
  }

  async #readUntilSure(): Promise<void> {
    const { storeGate, outages, settings } = this.#around
    const { signal } = this.#over
    for (let failures = 0; this.#isDoubted && !signal.aborted; ) {
      try {
        await storeGate.run(() => this.#readOnce(signal))
      } catch (error) {
        if (signal.aborted) break
        if (!(error instanceof ClientError)) throw error
        this.#isDoubted = true
        this.error = error
        outages.failed(error)
        failures += 1
        await pause(backoffMs(failures, Math.min(BACK_OFF_MS_MAX, settings.refreshMs / 2)), signal)
      }
    }
    this.#reading = undefined
  }

  async #readOnce(signal: AbortSignal): Promise<void> {
    this.#isDoubted = false
    try {
      if (this.#isUnwanted) {
        await this.#around.store.remove(this.#path, signal)
        this.#isUnwanted = false
      }
      const found = await this.#around.store.read(this.#path, signal)
      this.reason = found?.directory === false ? found.value : undefined
    } catch (error) {
      // Who may write and not read cannot be drained from elsewhere, and is registered all the same.
      if (!isRefusal(error)) throw error
      this.#isUnwanted = false
    }
    this.isKnown = true
    this.error = undefined
    if (!signal.aborted) this.#onRead()
  }
}
