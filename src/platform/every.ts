/** Periodic work in the background. */

/** Runs `work` every `ms` until `signal` aborts. It does not keep the process alive. */
export function runEvery(ms: number, signal: AbortSignal, work: () => unknown): void {
  if (signal.aborted) return
  const timer = setInterval(work, ms).unref()
  signal.addEventListener('abort', () => clearInterval(timer), { once: true })
}
