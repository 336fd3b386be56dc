/**
 * Computes the peer traffic rates of about the last second, for `/v2/stats/self`.
 *
 * etcd computes them over its last 200 messages. Polling counters once a second is just as current, and costs nothing per message.
 */
import { runEvery } from '../../platform/every.ts'

/** Counters since the process started. */
export interface TrafficCounts {
  readonly sentAppends: number
  readonly sentBytes: number
  readonly receivedAppends: number
  readonly receivedBytes: number
}

/** Each value is per second, and 0 without traffic. */
export type TrafficRates = TrafficCounts

const POLL_INTERVAL_MS = 1000
const NONE: TrafficCounts = { sentAppends: 0, sentBytes: 0, receivedAppends: 0, receivedBytes: 0 }

/** Polls counters once a second. */
export class TrafficMeter {
  readonly #counts: TrafficCounts
  readonly #nowMs: () => number
  #before: TrafficCounts
  #polledMs: number
  #rates: TrafficRates = NONE

  /** @param counts Read at every poll. @param nowMs A monotonic clock. */
  constructor(counts: TrafficCounts, nowMs: () => number, stopping: AbortSignal) {
    this.#counts = counts
    this.#nowMs = nowMs
    this.#before = copyOf(counts)
    this.#polledMs = nowMs()
    runEvery(POLL_INTERVAL_MS, stopping, () => this.poll())
  }

  /** The rates at the last poll. */
  get rates(): TrafficRates {
    return this.#rates
  }

  poll(): void {
    const nowMs = this.#nowMs()
    const elapsedMs = nowMs - this.#polledMs
    if (elapsedMs <= 0) return
    const counts = copyOf(this.#counts)
    const before = this.#before
    const rate = (name: keyof TrafficCounts): number => ((counts[name] - before[name]) * 1000) / elapsedMs
    this.#rates = {
      sentAppends: rate('sentAppends'),
      sentBytes: rate('sentBytes'),
      receivedAppends: rate('receivedAppends'),
      receivedBytes: rate('receivedBytes'),
    }
    this.#before = counts
    this.#polledMs = nowMs
  }
}

function copyOf({ sentAppends, sentBytes, receivedAppends, receivedBytes }: TrafficCounts): TrafficCounts {
  return { sentAppends, sentBytes, receivedAppends, receivedBytes }
}
