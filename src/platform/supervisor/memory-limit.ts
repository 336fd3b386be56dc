/**
 * Determines how much memory this process may use: the limit of the container, the service or the machine, and the part of it for V8's
 * heap.
 *
 * `bin/musterd/heap-limit.ts` raises V8's limit, and `server/health/memory-rules.ts` budgets a member's memory.
 */
import { totalmem } from 'node:os'
import process from 'node:process'
import { getHeapStatistics } from 'node:v8'
import { cgroupLimitBytes } from './cgroup.ts'

/** The rest is for code, buffers and LevelDB. `scripts/package/musterd.sh` has the same number. */
export const HEAP_PERCENT = 80

/** The limit of the container or service, or else the machine's memory. @param configuredBytes The operator's override, or 0 for none. */
export function memoryLimitBytes(configuredBytes = 0): number {
  return Math.min(configuredBytes || cgroupLimitBytes(), totalmem())
}

/** The memory that this process occupies. On Linux that needs /proc, and without it the peak so far has to do. */
export function residentBytes(): number {
  try {
    return process.memoryUsage.rss()
  } catch {
    return process.resourceUsage().maxRSS * 1024
  }
}

/** The options that Node.js was started with. The last occurrence of an option wins, and V8 treats `_` as `-`. */
export function nodeOptions(args: readonly string[] = process.execArgv): string {
  return [process.env['NODE_OPTIONS'] ?? '', ...args].join(' ').replaceAll('_', '-')
}

/** Like `memoryLimitBytes`, but lower if V8's heap limit keeps the process from using that much. */
export function usableMemoryBytes(configuredBytes = 0): number {
  // V8's reported limit includes the young generation, which holds no keys. That matters if a small limit was chosen.
  const chosen = [...nodeOptions().matchAll(/--max-old-space-size=([1-9]\d*)/g)].at(-1)?.[1]
  const heapBytes = Math.min(getHeapStatistics().heap_size_limit, Number(chosen ?? Number.POSITIVE_INFINITY) * 2 ** 20)
  return Math.min(memoryLimitBytes(configuredBytes), Math.floor((heapBytes * 100) / HEAP_PERCENT))
}
