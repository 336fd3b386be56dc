/** Finds out whether systemd signals all processes of this unit when it stops the unit, which is its default. */
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import process from 'node:process'

const QUERY_TIMEOUT_MS = 1_000
const CGROUP_FILE = '/proc/self/cgroup'

/** False unless this is the main process of a unit, and systemd responds. */
export function unitWillSignalAll(): boolean {
  if (process.env['SYSTEMD_EXEC_PID'] !== String(process.pid) || !existsSync(CGROUP_FILE)) return false
  const [path = '', unit] =
    /(?:^0:|name=systemd):.*\/([^/\n]+\.service)$/m.exec(readFileSync(CGROUP_FILE, 'utf8')) ?? []
  if (unit === undefined) return false
  const args = [path.includes('/user@') ? '--user' : '--system', 'show', '--property=KillMode', '--', unit]
  return String(spawnSync('systemctl', args, { timeout: QUERY_TIMEOUT_MS }).stdout).includes('KillMode=control-group')
}
