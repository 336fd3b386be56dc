/**
 * Polls the server to keep a page up to date where no watch is available. A background tab does not poll.
 */
import { pause } from '../../src/platform/backoff.ts'

/** The default pause between a response and the next request. */
const PAUSE_MS = 1500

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

/** Resolves when the tab is visible or the signal is aborted. */
export function waitUntilVisible(signal: AbortSignal): Promise<void> {
  if (!document.hidden || signal.aborted) return Promise.resolve()
  return new Promise((resolve) => {
    const abortController = new AbortController()
    const check = (): void => {
      if (document.hidden && !signal.aborted) return
      abortController.abort()
      resolve()
    }
    document.addEventListener('visibilitychange', check, { signal: abortController.signal })
    signal.addEventListener('abort', check, { signal: abortController.signal })
  })
}
