/**
 * Runs a program as a child process and acts as its proxy. This is needed only until the launchers are rewritten (`launchers.ts`), or where
 * they cannot be.
 *
 * Each signal reaches the child exactly once, this process exits the way the child did, and the child does not outlive it.
 */
import { spawn } from 'node:child_process'
import { constants } from 'node:os'
import process from 'node:process'
import { startGuard } from '../../src/platform/process-guard.ts'

const FORWARDED = ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGUSR1', 'SIGUSR2'] as const

/** Never settles, unless the program cannot be started. */
export function runAsChild(program: string, args: readonly string[]): Promise<never> {
  // systemd expects watchdog pings from the process in WATCHDOG_PID. Removing the variable lets the child send them.
  const { WATCHDOG_PID, ...envWithoutWatchdogPid } = process.env
  const env = WATCHDOG_PID === String(process.pid) ? envWithoutWatchdogPid : process.env
  for (const signal of FORWARDED) {
    process.on(signal, async () => {
      // Do not deliver a signal twice, because commands treat a second signal as "exit at once".
      if (!(await guard.alsoReceived(signal))) child.kill(signal)
    })
  }
  const guard = startGuard(false)
  const child = spawn(program, args, { env, stdio: 'inherit' })
  if (child.pid === undefined) guard.stop()
  else guard.watch(child.pid)
  return new Promise((_never, reject) => {
    child.on('error', reject)
    child.on('exit', (code, signal) => {
      guard.stop()
      if (signal === null) process.exit(code)
      process.removeAllListeners(signal)
      process.kill(process.pid, signal)
      // Node.js ignores some signals, such as SIGPIPE.
      process.exit(128 + constants.signals[signal])
    })
  })
}
