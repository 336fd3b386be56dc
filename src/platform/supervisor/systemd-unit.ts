/**
 * Finds out whether systemd signals all processes of this unit when it stops the unit. That is its default, and a signal does not reveal
 * which other processes got it.
 */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import process from 'node:process'

const QUERY_TIMEOUT_MS = 1_000

/** Whether systemd will signal all processes of the unit, and this is the unit's main process. */
export function unitWillSignalAll(): boolean {
  return (
    process.env['SYSTEMD_EXEC_PID'] === String(process.pid) &&
    queryUnitProperties()?.has('KillMode=control-group') === true
  )
}

/** Whether systemd has just signalled all processes of the unit. */
export function unitHasSignalledAll(): boolean {
  // Try twice, since the same signal may kill the first systemctl.
  const properties = queryUnitProperties() ?? queryUnitProperties()
  return properties?.has('KillMode=control-group') === true && properties.has('SubState=stop-sigterm')
}

/** Returns undefined if this process is not in a unit, or systemd does not respond. */
function queryUnitProperties(): ReadonlySet<string> | undefined {
  if (process.env['INVOCATION_ID'] === undefined) return undefined
  try {
    const [path = '', unit] =
      /(?:^0:|name=systemd):.*\/([^/\n]+\.service)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8')) ?? []
    if (unit === undefined) return undefined
    const args = [path.includes('/user@') ? '--user' : '--system', 'show', '--property=KillMode,SubState', '--', unit]
    return new Set(
      execFileSync('systemctl', args, { encoding: 'utf8', stdio: 'pipe', timeout: QUERY_TIMEOUT_MS }).split('\n'),
    )
  } catch {
    return undefined
  }
}
