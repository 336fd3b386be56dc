/**
 * Runs a program as a child, and stands in for it. Only needed until the commands are pointed at their runtime (`launchers.ts`),
 * or where they cannot be.
 *
 * Owns: that each signal reaches the child once, that this process ends as the child did, and that the child does not outlive it.
 */
import { spawn } from 'node:child_process'
import { constants } from 'node:os'
import process from 'node:process'
import { startWitness } from './witness.ts'

const FORWARDED = ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGUSR1', 'SIGUSR2'] as const

/** Never settles, unless the program cannot be started. */
export function relay(program: string, args: readonly string[]): Promise<never> {
  // systemd names this process as the one that feeds its watchdog. Without the name, the child does.
  const { WATCHDOG_PID, ...others } = process.env
  const env = WATCHDOG_PID === String(process.pid) ? others : process.env
  for (const signal of FORWARDED) {
    process.on(signal, async () => {
      // Commands take a second signal for "exit at once".
      if (!(await witness?.alsoGot(signal))) child.kill(signal)
    })
  }
  const child = spawn(program, args, { env, stdio: 'inherit' })
  const witness = child.pid === undefined ? undefined : startWitness(child.pid, FORWARDED)
  return new Promise((_never, reject) => {
    child.on('error', reject)
    child.on('exit', (code, signal) => {
      witness?.dismiss()
      if (signal === null) process.exit(code)
      process.removeAllListeners(signal)
      process.kill(process.pid, signal)
      // Node.js ignores some signals, such as SIGPIPE.
      process.exit(128 + constants.signals[signal])
    })
  })
}
