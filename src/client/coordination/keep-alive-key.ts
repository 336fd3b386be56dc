/**
 * Keeps one key with a TTL alive by heartbeats, and tracks the local deadline after which it must be considered lost.
 *
 * The deadline uses a monotonic clock that counts sleep (`boot-clock.ts`), and starts when a refresh was *sent*. The server starts the TTL
 * later, when it applies the refresh. So the client always considers the key lost first, and a safety margin is added to that.
 */
import { ErrorCode } from '../../api.ts'
import { ApiError } from '../errors.ts'
import type { Keys } from '../keys/keys.ts'
import { bootClockNowMs } from './boot-clock.ts'
import { CoordinationError } from './errors.ts'

/** The client method that a `KeepAliveKey` needs. */
export type RefreshClient = Pick<Keys, 'refresh'>

/** Heartbeats per TTL. Two may fail before the key counts as lost. */
const HEARTBEATS_PER_TTL = 3
/** The fraction of the TTL by which the local deadline precedes the expiry, so that the holder has time to stop. */
const MARGIN_TTL_FRACTION = 1 / 5
/** The timeout of a heartbeat at one server, as a fraction of the TTL. */
const TIMEOUT_TTL_FRACTION = 1 / 6
/** The delay before a failed heartbeat is retried, as a fraction of the TTL. */
const RETRY_TTL_FRACTION = 1 / 20
/** The interval between deadline checks, as a fraction of the TTL. One timer is not enough, since timers stop while the machine sleeps. */
const DEADLINE_CHECK_TTL_FRACTION = 1 / 10
/** Spreads the heartbeats of keys that were created together. */
const JITTER = 0.1

/** Why a key was lost. `timedOut`: no heartbeat succeeded in time. `gone`: a server reported that the key does not exist. */
export type KeyLossReason = 'timedOut' | 'gone'

/** Milliseconds between the local deadline and the earliest expiry on a server. @param ttl Seconds. */
export function marginMs(ttl: number): number {
  return ttl * 1000 * MARGIN_TTL_FRACTION
}

/** A key that is kept alive until it is lost or `end` is called. */
export class KeepAliveKey {
  readonly path: string
  readonly #client: RefreshClient
  /** Seconds. */
  readonly #ttl: number
  readonly #shutdown = new AbortController()
  readonly #onLoss: (key: KeepAliveKey, loss: KeyLossReason, error: CoordinationError) => void
  #deadlineMs: number
  /** The error of the last heartbeat. Undefined if it succeeded. */
  #failure: Error | undefined
  #lossTimer: NodeJS.Timeout
  #heartbeatTimer: NodeJS.Timeout

  /**
   * @param ttl Whole seconds.
   * @param sentAtMs `bootClockNowMs()` from before the request that created the key.
   * @param onLoss Called at most once, and not after `end`. It must call `end`.
   */
  constructor(
    client: RefreshClient,
    path: string,
    ttl: number,
    sentAtMs: number,
    onLoss: (key: KeepAliveKey, loss: KeyLossReason, error: CoordinationError) => void,
  ) {
    this.#client = client
    this.path = path
    this.#ttl = ttl
    this.#onLoss = onLoss
    this.#deadlineMs = sentAtMs + ttl * 1000 - marginMs(ttl)
    this.#lossTimer = this.#scheduleDeadlineCheck()
    this.#heartbeatTimer = this.#scheduleHeartbeat(ttl * 1000 * (1 / HEARTBEATS_PER_TTL))
  }

  /** Aborts when the key is lost or ended. Its reason is a CoordinationError. */
  get signal(): AbortSignal {
    return this.#shutdown.signal
  }

  /** The time until the local deadline, or 0 if the key may be gone. It is accurate even if a paused process has not run its timers yet. */
  get remainingMs(): number {
    return this.signal.aborted ? 0 : Math.max(0, this.#deadlineMs - bootClockNowMs())
  }

  /** Stops the heartbeats and aborts the signal. The key is not deleted. Idempotent. */
  end(reason: CoordinationError): void {
    clearTimeout(this.#lossTimer)
    clearTimeout(this.#heartbeatTimer)
    this.#shutdown.abort(reason)
  }

  #scheduleHeartbeat(ms: number): NodeJS.Timeout {
    return setTimeout(() => void this.#heartbeat(), ms * (1 - JITTER * Math.random()))
  }

  #scheduleDeadlineCheck(): NodeJS.Timeout {
    return setTimeout(
      () => this.#checkDeadline(),
      Math.min(this.remainingMs, this.#ttl * 1000 * DEADLINE_CHECK_TTL_FRACTION),
    )
  }

  #checkDeadline(): void {
    if (this.remainingMs > 0) this.#lossTimer = this.#scheduleDeadlineCheck()
    else this.#reportTimeout()
  }

  async #heartbeat(): Promise<void> {
    const sentAtMs = bootClockNowMs()
    const ttlMs = this.#ttl * 1000
    try {
      const timeoutMs = Math.ceil(ttlMs * TIMEOUT_TTL_FRACTION)
      await this.#client.refresh(this.path, { ttl: this.#ttl, timeoutMs, signal: this.signal })
      // Check the deadline: after a process pause, the response may be handled before the overdue timer fires.
      if (this.remainingMs > 0) this.#extendDeadline(sentAtMs)
      else if (!this.signal.aborted) this.#reportTimeout()
    } catch (error) {
      if (this.signal.aborted) return
      this.#failure = error instanceof Error ? error : new Error(String(error))
      if (error instanceof ApiError && error.code === ErrorCode.keyNotFound) this.#reportGone(error)
      else this.#heartbeatTimer = this.#scheduleHeartbeat(ttlMs * RETRY_TTL_FRACTION)
    }
  }

  #extendDeadline(sentAtMs: number): void {
    const ttlMs = this.#ttl * 1000
    this.#deadlineMs = sentAtMs + ttlMs - marginMs(this.#ttl)
    this.#failure = undefined
    clearTimeout(this.#lossTimer)
    this.#lossTimer = this.#scheduleDeadlineCheck()
    this.#heartbeatTimer = this.#scheduleHeartbeat(
      Math.max(0, sentAtMs + ttlMs / HEARTBEATS_PER_TTL - bootClockNowMs()),
    )
  }

  #reportTimeout(): void {
    const why = this.#failure === undefined ? '' : `, the last one: ${this.#failure.message}`
    const message = `"${this.path}" could not be kept: no heartbeat was answered in time${why}`
    this.#onLoss(this, 'timedOut', new CoordinationError('MUSTER_SESSION_LOST', message, this.#failure))
  }

  #reportGone(cause: ApiError): void {
    const message = `"${this.path}" is gone: its TTL ended or somebody removed it`
    this.#onLoss(this, 'gone', new CoordinationError('MUSTER_LOCK_LOST', message, cause))
  }
}
