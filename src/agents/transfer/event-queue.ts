/**
 * A bounded queue of the source's events that wait to be applied to the target.
 *
 * On overflow all events are dropped, and the queue is marked as lost. Comparing both trees again costs less than keeping them.
 */
import type { EventJson } from '../../client/keys/node.ts'

/** The limits for the number of queued events, and for their memory. */
const QUEUE_EVENTS_MAX = 200_000
const QUEUE_BYTES_MAX = 64 * 1024 * 1024

/** The approximate size of an event, excluding its strings. */
const EVENT_BYTES = 200

/** An event with its arrival time (`performance.now()`), which is needed to compute its remaining TTL. */
export interface QueuedEvent {
  readonly event: EventJson
  readonly index: number
  readonly arrivedMs: number
}

/** A FIFO queue for one producer and one consumer. */
export class EventQueue {
  #events: QueuedEvent[] = []
  #bytes = 0
  #lossReason: string | undefined
  #wake: (() => void) | undefined
  readonly #eventsMax: number
  readonly #bytesMax: number

  constructor(eventsMax = QUEUE_EVENTS_MAX, bytesMax = QUEUE_BYTES_MAX) {
    this.#eventsMax = eventsMax
    this.#bytesMax = bytesMax
  }

  get length(): number {
    return this.#events.length
  }

  /** A short reason why events were lost, or undefined if none were. */
  get lossReason(): string | undefined {
    return this.#lossReason
  }

  push(event: EventJson, index: number): void {
    if (this.#lossReason !== undefined) return
    const kept = trimEvent(event)
    this.#events.push({ event: kept, index, arrivedMs: performance.now() })
    this.#bytes += EVENT_BYTES + 2 * ((kept.node.key?.length ?? 0) + (kept.node.value?.length ?? 0))
    if (this.#events.length > this.#eventsMax || this.#bytes > this.#bytesMax) {
      this.markLost(`more than ${this.#eventsMax} changes, or ${this.#bytesMax} bytes of them, were waiting`)
    }
    this.#wake?.()
  }

  /** Drops the queued events, and ignores all later ones. */
  markLost(why: string): void {
    this.#lossReason ??= why
    this.#events = []
    this.#bytes = 0
    this.#wake?.()
  }

  /** Removes and returns all queued events. */
  takeAll(): readonly QueuedEvent[] {
    const taken = this.#events
    this.#events = []
    this.#bytes = 0
    return taken
  }

  /** Waits at most `ms` for an event or a loss. */
  async waitForChange(ms: number): Promise<void> {
    if (this.#events.length > 0 || this.#lossReason !== undefined) return
    await new Promise<void>((done) => {
      const timer = setTimeout(done, ms)
      this.#wake = () => {
        clearTimeout(timer)
        done()
      }
    })
    this.#wake = undefined
  }
}

/** Keeps only the fields that are needed to apply the event. Of `prevNode`, that is only `dir`. */
function trimEvent({ action, node, prevNode }: EventJson): EventJson {
  const { nodes: _, ...slim } = node
  return { action, node: slim, prevNode: { dir: prevNode?.dir === true } }
}
