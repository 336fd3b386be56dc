/** Measures the cost of a test file: its CPU time, the CPU time of its child processes, and the number of child processes. */
import childProcess from 'node:child_process'
import { subscribe } from 'node:diagnostics_channel'
import { existsSync, readFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'

export interface Cost {
  readonly ownSeconds: number
  /** Of children that have ended, and of all that those waited for. Only Linux reports it. */
  readonly childSeconds: number
  /** Direct children only: a shell counts once, whatever it runs. */
  readonly starts: number
}

/** The unit of times in /proc, whatever the kernel's own rate is. */
const TICKS_PER_SECOND = 100

let starts = 0
let taken: Cost = { ownSeconds: 0, childSeconds: 0, starts: 0 }

subscribe('child_process', () => starts++)
// The channel does not report these.
for (const name of ['spawnSync', 'execFileSync', 'execSync']) {
  const real = childProcess[name]
  childProcess[name] = (...args) => {
    starts++
    return real(...args)
  }
}
syncBuiltinESMExports()

/** What this process has spent since the last call, or since its start. */
export function takeCost(): Cost {
  const before = taken
  const { user, system } = process.cpuUsage()
  taken = { ownSeconds: (user + system) / 1e6, childSeconds: childSeconds(), starts }
  return {
    ownSeconds: taken.ownSeconds - before.ownSeconds,
    childSeconds: taken.childSeconds - before.childSeconds,
    starts: taken.starts - before.starts,
  }
}

function childSeconds(): number {
  if (!existsSync('/proc/self/stat')) return 0
  const stat = readFileSync('/proc/self/stat', 'utf8')
  // cutime and cstime in proc(5). The name before them may contain spaces.
  const [user, system] = stat.slice(stat.lastIndexOf(')')).split(' ').slice(14)
  return (Number(user) + Number(system)) / TICKS_PER_SECOND
}
