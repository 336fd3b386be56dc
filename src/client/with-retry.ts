/** Retries a request until the signal aborts, so that a leader election does not fail it. */

import { pause } from '../platform/backoff.ts'
import { ClientError } from './errors.ts'

const PAUSE_MS = 200

/**
 * This does not use p-retry, which rejects a success that arrives after the abort. A revert that took effect would then be reported as
 * failed.
 */
export async function withRetry<T>(request: () => Promise<T>, signal: AbortSignal): Promise<T> {
  for (; ; await pause(PAUSE_MS, signal)) {
    signal.throwIfAborted()
    try {
      return await request()
    } catch (error) {
      if (!(error instanceof ClientError) || !error.retriable) throw error
    }
  }
}
