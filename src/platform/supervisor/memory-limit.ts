/**
 * How much memory this process may use.
 *
 * Owns: reading the limit of the container, the service or the machine, and how much of it is for V8's heap. Leaves to others: raising V8's
 * limit (`bin/musterd/heap-limit.ts`), and what a member does with its memory (`server/health/memory-rules.ts`).
 */
import { totalmem } from 'node:os'
import process from 'node:process'
import { getHeapStatistics } from 'node:v8'
import { cgroupLimitBytes } from './cgroup.ts'

/** The rest is for code, buffers and LevelDB. `scripts/package/musterd.sh` has the same number. */
export const HEAP_PERCENT = 80

/** What the container or service allows, or else what the machine has. @param statedBytes by the operator, who knows better; 0: nothing. */
export function allowedBytes(statedBytes = 0): number {
  return Math.min(statedBytes || cgroupLimitBytes(), totalmem())
}

/** The options that Node.js was started with. The last of a kind counts, and V8 takes `_` for `-`. */
export function nodeOptions(words: readonly string[] = process.execArgv): string {
  return [process.env['NODE_OPTIONS'] ?? '', ...words].join(' ').replaceAll('_', '-')
}

/** The same as `allowedBytes`, or less where V8's limit does not let the process use that much. */
export function usableBytes(statedBytes = 0): number {
  // V8 tells its limit only together with the young generation, which holds no keys. That matters where a small limit was chosen.
  const chosen = [...nodeOptions().matchAll(/--max-old-space-size=([1-9]\d*)/g)].at(-1)?.[1]
  const heapBytes = Math.min(getHeapStatistics().heap_size_limit, Number(chosen ?? Number.POSITIVE_INFINITY) * 2 ** 20)
  return Math.min(allowedBytes(statedBytes), Math.floor((heapBytes * 100) / HEAP_PERCENT))
}
