/** Periodic work in the background. */

/** The jobs of each owner, by their interval. They share a timer, because waking up costs an idle process more than most jobs do. */
const schedules = new WeakMap<AbortSignal, Map<number, (() => unknown)[]>>()

/** Runs `work` every `ms` until `signal` aborts. The first call may come sooner. It does not keep the process alive. */
export function runEvery(ms: number, signal: AbortSignal, work: () => unknown): void {
  if (signal.aborted) return
  const schedule = schedules.get(signal) ?? new Map<number, (() => unknown)[]>()
  const jobs = schedule.get(ms) ?? []
  schedules.set(signal, schedule.set(ms, jobs))
  if (jobs.push(work) > 1) return
  const timer = setInterval(() => {
    for (const job of jobs) if (!signal.aborted) job()
  }, ms).unref()
  signal.addEventListener('abort', () => clearInterval(timer), { once: true })
}
