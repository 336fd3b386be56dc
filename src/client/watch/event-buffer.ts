/**
 * A bounded buffer for the events of one watch while its reader is busy. It releases only complete transactions.
 */
import type { ChangeJson } from '../keys/node.ts'
import type { WatchBatch } from './watch.ts'

/** Limits on buffered events and the characters of their values. The largest transaction has about 50,000 events. */
const EVENTS_MAX = 100_000
const EVENT_CHARS_MAX = 64 * 1024 * 1024

export interface BufferedEvents {
  readonly events: readonly ChangeJson[]
  /** These events bring the reader up to this store index, with no part of a later transaction. */
  readonly index: number
}

export class WatchEventBuffer {
  /** Whether events were lost, through a `resync` or an overflow of the buffer. */
  hasLostEvents = false
  readonly #shutdown = new AbortController()
  readonly #reading: Promise<void>
  #events: ChangeJson[] = []
  #chars = 0
  /** The number of buffered events that belong to complete transactions, and the index that they reach. */
  #complete = { count: 0, index: 0 }
  #isEnded = false
  #error: unknown
  #wake: () => void = () => undefined

  constructor(watch: (signal: AbortSignal) => AsyncIterable<WatchBatch>, signal: AbortSignal | undefined) {
    this.#reading = this.#read(
      watch(signal === undefined ? this.#shutdown.signal : AbortSignal.any([signal, this.#shutdown.signal])),
    )
  }

  /**
   * Waits until there are events or `index` is reached, and returns the events. Undefined if the watch has ended or events were lost.
   *
   * @throws the error that ended the watch.
   */
  async take(index = Number.POSITIVE_INFINITY): Promise<BufferedEvents | undefined> {
    const isReady = (): boolean => this.#complete.count > 0 || this.#complete.index >= index
    while (!isReady() && !this.#isEnded) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve
      })
    }
    if (this.hasLostEvents) return undefined
    if (!isReady()) {
      if (this.#error !== undefined) throw this.#error
      return undefined
    }
    const events = this.#events.splice(0, this.#complete.count)
    this.#chars -= charsOf(events)
    this.#complete = { count: 0, index: this.#complete.index }
    return { events, index: this.#complete.index }
  }

  async close(): Promise<void> {
    this.#shutdown.abort()
    await this.#reading
  }

  async #read(batches: AsyncIterable<WatchBatch>): Promise<void> {
    try {
      for await (const batch of batches) {
        if (batch.kind === 'resync' || this.#events.length >= EVENTS_MAX || this.#chars > EVENT_CHARS_MAX) {
          this.hasLostEvents = true
          this.#events = []
          break
        }
        this.#add(batch.events, batch.index)
        this.#wake()
      }
    } catch (error) {
      this.#error = error
    }
    this.#isEnded = true
    this.#wake()
  }

  #add(events: readonly ChangeJson[], index: number): void {
    const all = this.#events
    for (const event of events) all.push(event)
    this.#chars += charsOf(events)
    const lastTransaction = all.at(-1)?.transaction
    if (lastTransaction === undefined || lastTransaction.lastIndex <= index)
      this.#complete = { count: all.length, index }
    else {
      const count = all.findLastIndex(({ transaction }) => transaction?.firstIndex !== lastTransaction.firstIndex) + 1
      this.#complete = { count, index: lastTransaction.firstIndex - 1 }
    }
  }
}

function charsOf(events: readonly ChangeJson[]): number {
  let chars = 0
  for (const { node, prevNode } of events) chars += (node.value?.length ?? 0) + (prevNode?.value?.length ?? 0)
  return chars
}
