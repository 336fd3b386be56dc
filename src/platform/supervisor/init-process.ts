/**
 * The duties of a container's first process, which has the number 1.
 *
 * Owns: ending on the signals that end any other process, and burying orphans: the kernel gives it all whose parent is gone. Leaves to
 * others: children of our own, which Node.js buries.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { constants } from 'node:os'
import process from 'node:process'
import { loadLibc } from './libc.ts'

const WNOHANG = 1
/** A child of our own is buried by Node.js at once. One that is dead for longer is an orphan. */
const ORPHAN_MS = 1000
const ENDING: readonly NodeJS.Signals[] = ['SIGTERM', 'SIGINT', 'SIGHUP']

/** Takes the duties on when this process is the first one. Call it before anything handles signals. */
export async function actAsInit(): Promise<void> {
  if (process.pid !== 1) return
  // Of the first process the kernel ignores each signal that has no handler.
  for (const signal of ENDING) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal])
    })
  }
  const libc = await loadLibc()
  if (libc === undefined) return
  let suspects: ReadonlySet<number> = new Set()
  let isPlanned = false
  const look = (): void => {
    isPlanned = false
    const dead = deadChildren()
    for (const pid of dead) if (suspects.has(pid)) libc.waitpid(pid, new Uint8Array(4), WNOHANG)
    suspects = new Set(dead.filter((pid) => !suspects.has(pid)))
    if (suspects.size > 0) plan()
  }
  const plan = (): void => {
    if (!isPlanned) setTimeout(look, ORPHAN_MS).unref()
    isPlanned = true
  }
  process.on('SIGCHLD', plan)
}

/** Children of this process that have ended and that nobody has asked about. */
function deadChildren(): readonly number[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(Number)
    .filter((pid) => {
      try {
        const stat = readFileSync(`/proc/${pid}/stat`, 'latin1')
        // The name, in parentheses, may hold anything.
        const [state, parent] = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
        return state === 'Z' && Number(parent) === process.pid
      } catch {
        return false
      }
    })
}
