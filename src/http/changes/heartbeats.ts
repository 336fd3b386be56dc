/**
 * Schedules the heartbeats of idle streams on shared timers.
 *
 * Waking the process costs more than writing a line, so a heartbeat is sent slightly early, together with those of other streams.
 */

/** With fewer buckets, more streams are written to at once. */
const BUCKETS_PER_INTERVAL = 16

interface HeartbeatBucket<T> {
  readonly atMs: number
  readonly streams: Set<T>
  readonly timer: NodeJS.Timeout
}

export class Heartbeats<T> {
  readonly #sendHeartbeat: (stream: T) => void
  /** Keyed by due time. Empty buckets are removed. */
  readonly #buckets = new Map<number, HeartbeatBucket<T>>()
  readonly #bucketOf = new Map<T, HeartbeatBucket<T>>()

  constructor(sendHeartbeat: (stream: T) => void) {
    this.#sendHeartbeat = sendHeartbeat
  }

  /** Schedules the stream's next heartbeat within `intervalMs`, replacing the previous schedule. */
  reschedule(stream: T, intervalMs: number): void {
    const nowMs = performance.now()
    const stepMs = intervalMs / BUCKETS_PER_INTERVAL
    const atMs = Math.floor((nowMs + intervalMs) / stepMs) * stepMs
    if (this.#bucketOf.get(stream)?.atMs === atMs) return
    this.cancel(stream)
    let bucket = this.#buckets.get(atMs)
    if (bucket === undefined) {
      const streams = new Set<T>()
      bucket = { atMs, streams, timer: setTimeout(() => this.#sendAll(streams), Math.ceil(atMs - nowMs)) }
      this.#buckets.set(atMs, bucket)
    }
    bucket.streams.add(stream)
    this.#bucketOf.set(stream, bucket)
  }

  cancel(stream: T): void {
    const bucket = this.#bucketOf.get(stream)
    if (bucket === undefined) return
    this.#bucketOf.delete(stream)
    bucket.streams.delete(stream)
    if (bucket.streams.size > 0) return
    clearTimeout(bucket.timer)
    this.#buckets.delete(bucket.atMs)
  }

  #sendAll(streams: ReadonlySet<T>): void {
    for (const stream of streams) {
      this.cancel(stream)
      this.#sendHeartbeat(stream)
    }
  }
}
