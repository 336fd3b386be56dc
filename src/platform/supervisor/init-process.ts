/**
 * The duties of a container's init process (PID 1): exiting on the signals that would end any other process, and reaping orphans.
 *
 * The kernel reparents orphans to PID 1. Node.js reaps this process's own children.
 */
import { existsSync } from 'node:fs'
import { constants } from 'node:os'
import process from 'node:process'
import { listProcesses } from '../process-table.ts'
import { launcherShell } from '../shell-command.ts'
import { writeStderr } from '../standard-error.ts'
import { loadLibc } from './libc.ts'

const WNOHANG = 1
/** Node.js reaps its own children immediately. A child that stays a zombie for longer than this is an orphan. */
const ORPHAN_MS = 1000
const EXIT_SIGNALS: readonly NodeJS.Signals[] = ['SIGTERM', 'SIGINT', 'SIGHUP']
/** A shell's `wait` reaps every child. It also returns on a signal. On a terminal, Ctrl-C reaches the child by itself. */
const REAPER_SCRIPT = `
command=$MUSTER_INIT_COMMAND; unset MUSTER_INIT_COMMAND
for name in HUP INT QUIT TERM USR1 USR2 WINCH; do trap "caught=1; kill -$name \\$!" $name; done
[ -t 0 ] && trap caught=1 INT QUIT WINCH
exec 9<&0
eval "exec $command" <&9 9<&- &
while caught=; wait $!; status=$?; [ "$caught" ] && [ $status -gt 128 ]; do :; done
exit $status`

/**
 * Takes on the init duties if this process is PID 1. Call it before any signal handler is installed.
 *
 * @param startsPrograms Whether there can be orphans. Without the C library, a shell then takes over.
 */
export async function actAsInit(startsPrograms = false): Promise<void> {
  if (process.pid !== 1) return
  // For PID 1, the kernel ignores every signal that has no handler.
  for (const signal of EXIT_SIGNALS) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal])
    })
  }
  const libc = await loadLibc()
  if (libc === undefined) return startsPrograms ? restartBelowShell() : undefined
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
  return (listProcesses() ?? []).filter(({ state, parent }) => state === 'Z' && parent === 1).map(({ pid }) => pid)
}

/** Makes a shell PID 1, with this command as its child. The arguments may hold a password, so they are passed in a variable. */
function restartBelowShell(): void {
  const [shell, ...args] = launcherShell(REAPER_SCRIPT)
  // Unlike `process.argv`, this is the command line as it was given.
  const { header } = process.report.getReport() as { header: { commandLine: string[] } }
  const words = [process.execPath, ...header.commandLine.slice(1)]
  // `commandLine` is for terminals: it writes control characters in a syntax that sh lacks.
  const command = words.map((word) => `'${word.replaceAll("'", `'\\''`)}'`).join(' ')
  if (existsSync(shell)) process.execve?.(shell, [shell, ...args], { ...process.env, MUSTER_INIT_COMMAND: command })
  writeStderr(
    'muster: cannot reap orphans on this Node.js without a shell: use Node.js 26.9 or later, or docker run --init\n',
  )
}
