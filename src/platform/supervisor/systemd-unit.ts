/** Whether systemd signals all processes of our unit at a stop. That is its default, and a signal does not say who else got it. */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import process from 'node:process'

const ANSWER_MS_MAX = 1_000

/** It will do so, and we are the unit's main process. */
export function unitWillSignalAll(): boolean {
  return process.env['SYSTEMD_EXEC_PID'] === String(process.pid) && askSystemd()?.has('KillMode=control-group') === true
}

/** It has just done so. */
export function unitHasSignalledAll(): boolean {
  // The same signal may hit the first systemctl.
  const answer = askSystemd() ?? askSystemd()
  return answer?.has('KillMode=control-group') === true && answer.has('SubState=stop-sigterm')
}

/** Undefined: we are in no unit, or systemd does not answer. */
function askSystemd(): ReadonlySet<string> | undefined {
  if (process.env['INVOCATION_ID'] === undefined) return undefined
  try {
    const [path = '', unit] =
      /(?:^0:|name=systemd):.*\/([^/\n]+\.service)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8')) ?? []
    if (unit === undefined) return undefined
    const args = [path.includes('/user@') ? '--user' : '--system', 'show', '--property=KillMode,SubState', '--', unit]
    return new Set(
      execFileSync('systemctl', args, { encoding: 'utf8', stdio: 'pipe', timeout: ANSWER_MS_MAX }).split('\n'),
    )
  } catch {
    return undefined
  }
}
