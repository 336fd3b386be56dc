/** Tests that the memory limit is the lowest limit of the process's cgroup and its ancestors. A reservation does not count as a limit. */
import { expect, test } from 'vitest'
import { cgroupLimitBytes } from '../../src/platform/supervisor/cgroup.ts'

const V1 = '5:cpu:/other\n4:memory:/docker/abc\n0::/other'
const NONE_V1 = '9223372036854771712'

test.for([
  [
    'a limit on the systemd slice',
    '0::/db.slice/m.service',
    { 'db.slice/memory.max': 500, 'db.slice/m.service/memory.max': 'max' },
    500,
  ],
  ['a unit with a lower limit than its slice', '0::/a/b', { 'a/memory.max': 500, 'a/b/memory.high': 400 }, 400],
  ['a container limit', '0::/', { 'memory.max': 300, 'memory.low': 100, 'memory.min': 50 }, 300],
  [
    'a soft limit is ignored (cgroup v1)',
    V1,
    { 'memory/memory.limit_in_bytes': 900, 'memory/memory.soft_limit_in_bytes': 100 },
    900,
  ],
  [
    'a limit on the parent (cgroup v1)',
    V1,
    { 'memory/docker/memory.limit_in_bytes': 700, 'memory/docker/abc/memory.limit_in_bytes': NONE_V1 },
    700,
  ],
  [
    'a limit on a parent that is not visible (cgroup v1)',
    V1,
    { 'memory/memory.stat': 'rss 1\nhierarchical_memory_limit 600' },
    600,
  ],
  ['no cgroups', '', {}, Number.POSITIVE_INFINITY],
])('finds the effective memory limit: %s', ([, groups, files, expected]) => {
  const read = (path) =>
    `${path === '/proc/self/cgroup' ? groups : (files[path.replace('/sys/fs/cgroup/', '')] ?? '')}\n`
  expect(cgroupLimitBytes(read)).toBe(expected)
})
