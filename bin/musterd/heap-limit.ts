/**
 * Lets V8's heap grow to what the container or machine allows.
 *
 * Owns: starting Node.js again with that limit, in the same process. By itself V8 takes half of the memory and at most 4 GiB, and the limit
 * cannot be changed once it runs. Where the limit stays low, the member refuses writes sooner (`src/platform/supervisor/memory-limit.ts`).
 */

import { totalmem } from 'node:os'
import process from 'node:process'
import { isDeepStrictEqual } from 'node:util'
import { allowedBytes, HEAP_PERCENT, nodeOptions } from '../../src/platform/supervisor/memory-limit.ts'

/** What the launcher of the packages passes. Node.js takes it of the memory that it finds itself. */
const LAUNCHER_OPTION = `--max-old-space-size-percentage=${HEAP_PERCENT}`

const MIB = 2 ** 20
/**
 * What V8 gives the young generation, of the memory that it finds itself. Where only we know the limit, as in a systemd slice, V8 would take
 * the most, and with it all the memory that the heap leaves free.
 */
const YOUNG_PART = 3 / 128
const YOUNG_MIB_MAX = 96

/** glibc then gives large blocks back when they are freed. That saves a busy member 50 MiB, which matters only if it is small. */
const FRUGAL_MALLOC = { MALLOC_MMAP_THRESHOLD_: String(MIB) }
const SMALL_BYTES_MAX = 1024 * MIB

/**
 * Does not return if it starts again. Call it before anything is opened.
 *
 * @param statedBytes `--memory-limit-bytes`, once the options are read.
 */
export function setHeapLimit(statedBytes = 0): void {
  const memoryBytes = allowedBytes(statedBytes)
  const wanted = optionsFor(memoryBytes)
  const isSmall = memoryBytes < SMALL_BYTES_MAX
  const byNode = optionsFor(Math.min(process.constrainedMemory() || Number.POSITIVE_INFINITY, totalmem()))
  if (isGiven(wanted) || (isGiven([LAUNCHER_OPTION]) && !isSmall && isDeepStrictEqual(wanted, byNode))) return
  const ours = [[LAUNCHER_OPTION], optionsFor(allowedBytes())].find(isGiven) ?? []
  const others = process.execArgv.slice(ours.length)
  if (/--max-(old-space|heap)-size/.test(nodeOptions(others)) || wouldLoseSomething(statedBytes > 0)) return
  const env = isSmall ? { ...FRUGAL_MALLOC, ...process.env } : process.env
  process.execve?.(process.execPath, [process.argv0, ...wanted, ...others, ...process.argv.slice(1)], env)
}

function optionsFor(memoryBytes: number): readonly string[] {
  const old = Math.floor((memoryBytes * HEAP_PERCENT) / 100 / MIB)
  const young = Math.min(Math.ceil((memoryBytes * YOUNG_PART) / MIB), YOUNG_MIB_MAX)
  return [`--max-old-space-size=${old}`, `--max-heap-size=${old + young}`]
}

function isGiven(options: readonly string[]): boolean {
  return isDeepStrictEqual(process.execArgv.slice(0, options.length), options)
}

/** Only the three standard streams stay open, and Node.js's permissions may forbid the call. */
function wouldLoseSomething(hasReadOptions: boolean): boolean {
  const settings = Object.entries(process.env).filter(([name]) => /^(MUSTER|ETCD)_/.test(name))
  const words = [...process.argv, ...settings.flat()].join(' ')
  const namesDescriptor = /\/(dev|proc\/self)\/fd\//.test(words) || (hasReadOptions && words.includes('/dev/stdin'))
  const isAttached = process.channel !== undefined || /--(inspect|permission)/.test(nodeOptions())
  return namesDescriptor || isAttached || process.platform === 'win32'
}
