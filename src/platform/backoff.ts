/** Exponential backoff for retries, and an abortable sleep that leaves no timer behind. */

const BACKOFF_MS_MIN = 100

/** Resolves after `ms`, or when one of the signals aborts. Never rejects. */
export function pause(ms: number, ...signals: readonly (AbortSignal | undefined)[]): Promise<void> {
  return new Promise((resolve) => {
    if (signals.some((signal) => signal?.aborted === true)) {
      resolve()
      return
    }
    const end = (): void => {
      clearTimeout(timer)
      for (const signal of signals) signal?.removeEventListener('abort', end)
      resolve()
    }
    const timer = setTimeout(end, ms)
    for (const signal of signals) signal?.addEventListener('abort', end, { once: true })
  })
}

/** `minMs` after the first failure, twice as long after each further one, and never more than `maxMs`. */
export function exponentialDelayMs(failures: number, maxMs: number, minMs: number): number {
  return Math.min(maxMs, minMs * 2 ** Math.min(failures - 1, 30))
}

/** `exponentialDelayMs` with random jitter of up to half, so that clients that failed together do not retry together. */
export function backoffMs(failures: number, maxMs: number, minMs = BACKOFF_MS_MIN): number {
  return exponentialDelayMs(failures, maxMs, minMs) * (0.5 + Math.random() / 2)
}
