/**
 * Limits a process to a fraction of a core, like a container's CPU limit but without root. A process that has used its quota is paused with
 * SIGSTOP.
 */
import { readdirSync, readFileSync } from 'node:fs'
import process from 'node:process'

const POLL_INTERVAL_MS = 10
/** Unused CPU time accumulates for at most this long. This matches the period of Linux's CPU quotas. */
const PERIOD_MS = 100

export function limitCpu(pid: number, cores: number): Disposable {
  // Use schedstat, because the 10 ms ticks in /proc/PID/stat may exceed the whole quota of a period.
  const files = readdirSync(`/proc/${pid}/task`).map((thread) => `/proc/${pid}/task/${thread}/schedstat`)
  const usedMs = (): number =>
    files.reduce((sum, file) => sum + Number.parseInt(readFileSync(file, 'utf8'), 10) / 1e6, 0)
  let last = { atMs: performance.now(), usedMs: usedMs() }
  let creditMs = 0
  const timer = setInterval(() => {
    const next = { atMs: performance.now(), usedMs: usedMs() }
    const wasStopped = creditMs < 0
    creditMs = Math.min(cores * PERIOD_MS, creditMs + cores * (next.atMs - last.atMs) - (next.usedMs - last.usedMs))
    last = next
    if (wasStopped !== creditMs < 0) process.kill(pid, wasStopped ? 'SIGCONT' : 'SIGSTOP')
  }, POLL_INTERVAL_MS)
  return {
    [Symbol.dispose]() {
      clearInterval(timer)
      process.kill(pid, 'SIGCONT')
    },
  }
}
