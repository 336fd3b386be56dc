/**
 * When quiet streams send a sign of life.
 *
 * Owns: timers that many streams share. Waking the process costs more than the line does, so a stream is served a little early, with others.
 */

/** Moments within an interval. With fewer, more streams are written to in one go. */
const MOMENTS = 16

interface Moment<T> {
  readonly atMs: number
  readonly streams: Set<T>
  readonly timer: NodeJS.Timeout
}

export class Heartbeats<T> {
  readonly #beat: (stream: T) => void
  /** None is empty. */
  readonly #moments = new Map<number, Moment<T>>()
  readonly #momentOf = new Map<T, Moment<T>>()

  constructor(beat: (stream: T) => void) {
    this.#beat = beat
  }

  /** Has it beat once within that time, instead of when it would have. */
  postpone(stream: T, intervalMs: number): void {
    const nowMs = performance.now()
    const stepMs = intervalMs / MOMENTS
    const atMs = Math.floor((nowMs + intervalMs) / stepMs) * stepMs
    if (this.#momentOf.get(stream)?.atMs === atMs) return
    this.cancel(stream)
    let moment = this.#moments.get(atMs)
    if (moment === undefined) {
      const streams = new Set<T>()
      moment = { atMs, streams, timer: setTimeout(() => this.#beatAll(streams), Math.ceil(atMs - nowMs)) }
      this.#moments.set(atMs, moment)
    }
    moment.streams.add(stream)
    this.#momentOf.set(stream, moment)
  }

  cancel(stream: T): void {
    const moment = this.#momentOf.get(stream)
    if (moment === undefined) return
    this.#momentOf.delete(stream)
    moment.streams.delete(stream)
    if (moment.streams.size > 0) return
    clearTimeout(moment.timer)
    this.#moments.delete(moment.atMs)
  }

  #beatAll(streams: ReadonlySet<T>): void {
    for (const stream of streams) {
      this.cancel(stream)
      this.#beat(stream)
    }
  }
}
