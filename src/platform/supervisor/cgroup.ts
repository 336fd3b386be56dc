/**
 * The memory that the cgroups of Linux allow this process.
 *
 * Owns: reading their files. `process.constrainedMemory` overlooks the limits of parents, such as a systemd slice. It also takes the soft
 * limit of cgroup v1 for a limit, which is Docker's `--memory-reservation`.
 */
import { readFileSync } from 'node:fs'

const ROOT = '/sys/fs/cgroup'

/** Infinity: there is no limit. @param read gives the text of a file, or '' if there is none. */
export function cgroupLimitBytes(read = readOrEmpty): number {
  const groups = read('/proc/self/cgroup')
  const [, v1] = /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m.exec(groups) ?? []
  const [, v2 = ''] = /^0::(.*)$/m.exec(groups) ?? []
  // Up to the root: a container may see its own group there, under a name that it has only outside.
  const names = (v1 ?? v2).split('/').filter((name) => name !== '' && name !== '..')
  const paths = ['', ...names.map((_, at) => `/${names.slice(0, at + 1).join('/')}`)]
  const limits = paths.flatMap((path) => {
    // Above `memory.high` the kernel slows a process down until it is of no use.
    if (v1 === undefined) return [read(`${ROOT}${path}/memory.max`), read(`${ROOT}${path}/memory.high`)]
    // This one tells of parents that a container cannot see.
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
