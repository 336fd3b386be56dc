/**
 * The events of one watch while its reader is busy, until it ends or some are lost.
 *
 * Owns: their bound, and that a transaction is handed on whole or not at all.
 */
import type { ChangeJson } from '../keys/node.ts'
import type { Batch } from './watch.ts'

/** Events that wait for the reader, and characters of their values. The largest transaction has some 50,000 events. */
const EVENTS_MAX = 100_000
const EVENT_CHARS_MAX = 64 * 1024 * 1024

export interface Taken {
  readonly events: readonly ChangeJson[]
  /** With them the reader has everything up to this store index, and no part of a later transaction. */
  readonly index: number
}

export class Inbox {
  /** Some were lost. */
  isLost = false
  readonly #over = new AbortController()
  readonly #reading: Promise<void>
  #events: ChangeJson[] = []
  #chars = 0
  /** How many of the events can be handed on, and the index that they lead to. */
  #whole = { count: 0, index: 0 }
  #isEnded = false
  #error: unknown
  #wake: () => void = () => undefined

  constructor(watch: (signal: AbortSignal) => AsyncIterable<Batch>, signal: AbortSignal | undefined) {
    this.#reading = this.#read(
      watch(signal === undefined ? this.#over.signal : AbortSignal.any([signal, this.#over.signal])),
    )
  }

  /**
   * What has come, once there is something or `index` is reached. Undefined: it has ended, or events were lost.
   *
   * @throws what ended the watch.
   */
  async take(index = Number.POSITIVE_INFINITY): Promise<Taken | undefined> {
    const isDue = (): boolean => this.#whole.count > 0 || this.#whole.index >= index
    while (!isDue() && !this.#isEnded) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve
      })
    }
    if (this.isLost) return undefined
    if (!isDue()) {
      if (this.#error !== undefined) throw this.#error
      return undefined
    }
    const events = this.#events.splice(0, this.#whole.count)
    this.#chars -= charsOf(events)
    this.#whole = { count: 0, index: this.#whole.index }
    return { events, index: this.#whole.index }
  }

  async close(): Promise<void> {
    this.#over.abort()
    await this.#reading
  }

  async #read(batches: AsyncIterable<Batch>): Promise<void> {
    try {
      for await (const batch of batches) {
        if (batch.kind === 'resync' || this.#events.length >= EVENTS_MAX || this.#chars > EVENT_CHARS_MAX) {
          this.isLost = true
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
    const open = all.at(-1)?.transaction
    if (open === undefined || open.lastIndex <= index) this.#whole = { count: all.length, index }
    else {
      const count = all.findLastIndex(({ transaction }) => transaction?.firstIndex !== open.firstIndex) + 1
      this.#whole = { count, index: open.firstIndex - 1 }
    }
  }
}

function charsOf(events: readonly ChangeJson[]): number {
  let chars = 0
  for (const { node, prevNode } of events) chars += (node.value?.length ?? 0) + (prevNode?.value?.length ?? 0)
  return chars
}
