/** Checks whether a third-party program is installed, including in the directories of root's programs. */
import { execFileSync, spawnSync } from 'node:child_process'

export function isInstalled(program: string): boolean {
  try {
    execFileSync('sh', ['-c', `PATH="$PATH:/usr/sbin" command -v ${program}`])
    return true
  } catch {
    return false
  }
}

/** Debian 12 builds its Prometheus without the reader for Consul. */
export function hasPrometheusForConsul(): boolean {
  return spawnSync('sh', ['-c', 'grep -q sd_consul_rpc_failures "$(command -v prometheus)"']).status === 0
}
