/**
 * Keeping a page current where there is no watch: the server is asked again and again, while somebody looks.
 *
 * Owns: the pauses between questions. A tab in the background asks nothing.
 */
import { pause } from '../../src/platform/backoff.ts'

/** Between an answer and the next question. */
const PAUSE_MS = 1500

/** Calls `look` until `signal` is aborted. It must not throw. @param pauseMs Gets the time that the last call took. */
export async function whileLookedAt(
  signal: AbortSignal,
  look: () => Promise<void>,
  pauseMs: (tookMs: number) => number = () => PAUSE_MS,
): Promise<void> {
  while (!signal.aborted) {
    await untilVisible(signal)
    if (signal.aborted) return
    const startMs = performance.now()
    await look()
    await pause(pauseMs(performance.now() - startMs), signal)
  }
}

function untilVisible(signal: AbortSignal): Promise<void> {
  if (document.visibilityState === 'visible') return Promise.resolve()
  return new Promise((done) => {
    const end = new AbortController()
    const settle = (): void => {
      if (document.visibilityState !== 'visible' && !signal.aborted) return
      end.abort()
      done()
    }
    document.addEventListener('visibilitychange', settle, { signal: end.signal })
    signal.addEventListener('abort', settle, { signal: end.signal })
  })
}
