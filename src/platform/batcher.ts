/** Collects items that may wait a little, so that they share the cost of one disk sync. */

export class Batcher<Item> {
  readonly #send: (batch: readonly Item[]) => void
  /** The caller bounds the number of items. */
  #batch: Item[] = []
  #lastSentMs = Number.NEGATIVE_INFINITY
  /** When the most urgent item must be sent. */
  #dueMs = Number.POSITIVE_INFINITY
  #timer: NodeJS.Timeout | undefined

  constructor(send: (batch: readonly Item[]) => void) {
    this.#send = send
  }

  /** @param delayMs Counts from the previous batch, so an item that comes alone is sent at once. With 0, the whole batch is sent now. */
  add(item: Item, delayMs: number): void {
    this.#batch.push(item)
    const dueMs = this.#lastSentMs + delayMs
    const waitMs = dueMs - performance.now()
    if (waitMs <= 0) return this.#flush()
    if (dueMs >= this.#dueMs) return
    this.#dueMs = dueMs
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => this.#flush(), waitMs).unref()
  }

  #flush(): void {
    const batch = this.#batch
    this.#batch = []
    clearTimeout(this.#timer)
    this.#lastSentMs = performance.now()
    this.#dueMs = Number.POSITIVE_INFINITY
    this.#send(batch)
  }
}
