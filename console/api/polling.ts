/**
 * Repeats requests: to keep a page up to date where no watch is available, and until the server is back. A background tab does not poll.
 */

import { pause } from '../../src/platform/backoff.ts'
import { HttpApiError } from './http.ts'

/** The default pause between a response and the next request. */
const PAUSE_MS = 1500
/** The delay between attempts to reach the server. */
export const RETRY_MS = 1000

/**
 * Calls `poll` repeatedly until `signal` is aborted. `poll` must not throw. @param pauseMs Computes the pause from the duration of the last
 * call.
 */
export async function pollWhileVisible(
  signal: AbortSignal,
  poll: () => Promise<void>,
  pauseMs: (tookMs: number) => number = () => PAUSE_MS,
): Promise<void> {
  while (!signal.aborted) {
    await waitUntilVisible(signal)
    if (signal.aborted) return
    const startMs = performance.now()
    await poll()
    await pause(pauseMs(performance.now() - startMs), signal)
  }
}

/** Retries a request until it gets no server error. @throws HttpApiError if the server refuses it, or the signal's reason. */
export async function retryUntilReachable<T>(
  request: () => Promise<T>,
  signal: AbortSignal,
  onFailure?: () => void,
): Promise<T> {
  while (true) {
    try {
      return await request()
    } catch (error) {
      signal.throwIfAborted()
      if (!(error instanceof HttpApiError) || (error.status > 0 && error.status < 500)) throw error
      onFailure?.()
    }
    await pause(RETRY_MS, signal)
  }
}

/** Resolves when the tab is visible or the signal is aborted. */
export async function waitUntilVisible(signal: AbortSignal): Promise<void> {
  while (document.hidden && !signal.aborted) {
    const { promise, resolve } = Promise.withResolvers()
    document.addEventListener('visibilitychange', resolve, { once: true, signal })
    signal.addEventListener('abort', resolve)
    await promise
    signal.removeEventListener('abort', resolve)
  }
}
