/**
 * Lets the refreshes (`refresh=true`) of many slow clients share a disk sync.
 *
 * A fleet sends hundreds of them a second, but seldom two at once, so each would get its own sync on every member. A refresh therefore
 * waits for others, as long as neither its client nor its key would notice. It stays an ordinary write with its own entry and answer.
 */
import { Batcher } from '../../platform/batcher.ts'

const DELAY_MS_MAX = 100
/** A client that refreshes one key after the other makes no pauses, and so never waits. */
const PAUSE_FRACTION = 1 / 10
/** A key that is about to expire is refreshed at once. */
const TTL_LEFT_FRACTION = 1 / 100
/** A timer cannot wait for less. */
const DELAY_MS_MIN = 1

/** The pace of one connection. */
interface Pace {
  /** When its last refresh was answered. */
  answeredMs: number
  /** The pause before that refresh. The first key of a sequence follows a long pause too, so the shorter of two pauses counts. */
  pauseMs: number
}

export class RefreshPacer {
  /** The limit on requests in flight bounds the batch. */
  readonly #batcher = new Batcher<() => void>((writes) => {
    for (const write of writes) write()
  })
  readonly #paces = new WeakMap<object, Pace>()

  /** Calls `write` now or after a short delay, and passes its result to `done`. */
  add<Result>(
    connection: object,
    ttlLeftMs: number,
    write: (done: (result: Result) => void) => void,
    done: (result: Result) => void,
  ): void {
    const nowMs = performance.now()
    const pace = this.#paces.get(connection) ?? { answeredMs: nowMs, pauseMs: 0 }
    this.#paces.set(connection, pace)
    const pauseMs = nowMs - pace.answeredMs
    const delayMs = Math.min(
      DELAY_MS_MAX,
      Math.min(pauseMs, pace.pauseMs) * PAUSE_FRACTION,
      ttlLeftMs * TTL_LEFT_FRACTION,
    )
    pace.pauseMs = pauseMs
    const onResult = (result: Result): void => {
      pace.answeredMs = performance.now()
      done(result)
    }
    this.#batcher.add(() => write(onResult), delayMs < DELAY_MS_MIN ? 0 : delayMs)
  }
}
