/** Holds processes to a share of a core, as a container's CPU limit does, but without root: one that has used its share is stopped for a while. */
import { readdirSync, readFileSync } from 'node:fs'
import process from 'node:process'

const LOOK_MS = 10
/** Unused CPU is saved up for at most this time. It is the period of Linux's own quotas. */
const PERIOD_MS = 100

export function limitCpu(pid: number, cores: number): Disposable {
  // The ticks in /proc/PID/stat are 10 ms long, which may be more than the whole share of a period.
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
  }, LOOK_MS)
  return {
    [Symbol.dispose]() {
      clearInterval(timer)
      process.kill(pid, 'SIGCONT')
    },
  }
}
