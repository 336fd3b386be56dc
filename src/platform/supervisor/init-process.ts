/**
 * The duties of a container's init process (PID 1): exiting on the signals that would end any other process, and reaping orphans.
 *
 * The kernel reparents orphans to PID 1. Node.js reaps this process's own children.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { constants } from 'node:os'
import process from 'node:process'
import { loadLibc } from './libc.ts'

const WNOHANG = 1
/** Node.js reaps its own children immediately. A child that stays a zombie for longer than this is an orphan. */
const ORPHAN_MS = 1000
const EXIT_SIGNALS: readonly NodeJS.Signals[] = ['SIGTERM', 'SIGINT', 'SIGHUP']

/** Takes on the init duties if this process is PID 1. Call it before any signal handler is installed. */
export async function actAsInit(): Promise<void> {
  if (process.pid !== 1) return
  // For PID 1, the kernel ignores every signal that has no handler.
  for (const signal of EXIT_SIGNALS) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal])
    })
  }
  const libc = await loadLibc()
  if (libc === undefined) return
  let candidates: ReadonlySet<number> = new Set()
  let isScheduled = false
  const reapOrphans = (): void => {
    isScheduled = false
    const dead = zombieChildren()
    for (const pid of dead) if (candidates.has(pid)) libc.waitpid(pid, new Uint8Array(4), WNOHANG)
    candidates = new Set(dead.filter((pid) => !candidates.has(pid)))
    if (candidates.size > 0) scheduleReap()
  }
  const scheduleReap = (): void => {
    if (!isScheduled) setTimeout(reapOrphans, ORPHAN_MS).unref()
    isScheduled = true
  }
  process.on('SIGCHLD', scheduleReap)
}

/** The children of this process that have exited and have not been reaped. */
function zombieChildren(): readonly number[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(Number)
    .filter((pid) => {
      try {
        const stat = readFileSync(`/proc/${pid}/stat`, 'latin1')
        // The command name in parentheses may contain any character.
        const [state, parent] = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
        return state === 'Z' && Number(parent) === process.pid
      } catch {
        return false
      }
    })
}
