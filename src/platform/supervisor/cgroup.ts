/**
 * Reads the memory limit that Linux cgroups set for this process.
 *
 * `process.constrainedMemory` ignores the limits of parent groups, such as a systemd slice. It also treats the soft limit of cgroup v1,
 * which is Docker's `--memory-reservation`, as a hard limit.
 */
import { readFileSync } from 'node:fs'

const ROOT = '/sys/fs/cgroup'

/** Returns Infinity if there is no limit. @param read Returns the text of a file, or '' if it does not exist. */
export function cgroupLimitBytes(read = readOrEmpty): number {
  const groups = read('/proc/self/cgroup')
  const [, v1] = /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m.exec(groups) ?? []
  const [, v2 = ''] = /^0::(.*)$/m.exec(groups) ?? []
  // Check every group up to the root: a container may see its own group mounted there, while its path is only valid outside.
  const names = (v1 ?? v2).split('/').filter((name) => name !== '' && name !== '..')
  const paths = ['', ...names.map((_, at) => `/${names.slice(0, at + 1).join('/')}`)]
  const limits = paths.flatMap((path) => {
    // Above `memory.high` the kernel throttles a process so heavily that it is unusable.
    if (v1 === undefined) return [read(`${ROOT}${path}/memory.max`), read(`${ROOT}${path}/memory.high`)]
    // This value includes the limits of parent groups that a container cannot see.
    const [, inherited = ''] =
      /^hierarchical_memory_limit (\d+)$/m.exec(read(`${ROOT}/memory${path}/memory.stat`)) ?? []
    return [read(`${ROOT}/memory${path}/memory.limit_in_bytes`), inherited]
  })
  return Math.min(...limits.map((text) => Number(text) || Number.POSITIVE_INFINITY))
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}
