/**
 * Retries requests with backoff, up to a timeout. Every request of a transfer is idempotent.
 */
import pRetry from 'p-retry'
import { ApiError, ClientError } from '../../client/errors.ts'
import { TransferError } from './errors.ts'

const BACKOFF = { retries: Number.POSITIVE_INFINITY, minTimeout: 35, maxTimeout: 2_000, randomize: true }

/** Repeats calls that fail with a transient error. */
export class Retrier {
  readonly #side: 'source' | 'target'
  readonly #timeoutMs: number
  readonly #signal: AbortSignal
  readonly #onRetry: (error: ClientError) => void

  /**
   * @param timeoutMs How long one call is retried.
   * @param onRetry Called with each failure that is retried.
   */
  constructor(
    side: 'source' | 'target',
    timeoutMs: number,
    signal: AbortSignal,
    onRetry: (error: ClientError) => void,
  ) {
    this.#side = side
    this.#timeoutMs = timeoutMs
    this.#signal = signal
    this.#onRetry = onRetry
  }

  /**
   * Returns the result of `call`.
   * @throws TransferError after the timeout; the signal's reason; the call's error if it is not retriable.
   */
  run<T>(call: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const signal = this.#signal
    const endMs = performance.now() + this.#timeoutMs
    return pRetry(() => call(signal), {
      ...BACKOFF,
      signal,
      onFailedAttempt: ({ error }) => {
        signal.throwIfAborted()
        if (!(error instanceof ClientError) || !error.retriable) throw error
        if (error instanceof ApiError && error.keyLimit !== undefined) throw error
        if (performance.now() > endMs) throw this.#unreachableError(error)
        this.#onRetry(error)
      },
    })
  }

  #unreachableError(error: ClientError): TransferError {
    const code = this.#side === 'source' ? 'MUSTER_TRANSFER_SOURCE_GONE' : 'MUSTER_TRANSFER_TARGET_GONE'
    const seconds = Math.round(this.#timeoutMs / 1000)
    const sourceLacksLeader = this.#side === 'source' && error.code === 'MUSTER_CLIENT_NO_LEADER'
    const advice = sourceLacksLeader
      ? '. Name its other members. If the majority is lost, --local copies what one member has'
      : ''
    return new TransferError(
      code,
      `the ${this.#side} has not answered for ${seconds} s: ${error.message}${advice}`,
      error,
    )
  }
}
