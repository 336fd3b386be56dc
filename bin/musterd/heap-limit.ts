/**
 * Lets V8's heap grow to the memory that the container or machine allows.
 *
 * By default V8 uses half of the memory and at most 4 GiB, and the limit cannot be changed at run time. So Node.js is re-executed in the
 * same process with the right limit. If the limit stays low, the member refuses writes sooner (`src/platform/supervisor/memory-limit.ts`).
 */

import { totalmem } from 'node:os'
import process from 'node:process'
import { isDeepStrictEqual } from 'node:util'
import { HEAP_PERCENT, memoryLimitBytes, nodeOptions } from '../../src/platform/supervisor/memory-limit.ts'

/** The option that the launcher in the packages passes. Node.js applies the percentage to the memory that it detects itself. */
const LAUNCHER_OPTION = `--max-old-space-size-percentage=${HEAP_PERCENT}`

const MIB = 2 ** 20
/**
 * The fraction of the detected memory that V8 gives to the young generation. If V8 cannot detect the limit, as in a systemd slice, it would
 * use its maximum, and with that all the memory that the heap leaves free.
 */
const YOUNG_FRACTION = 3 / 128
const YOUNG_MIB_MAX = 96

/**
 * By default glibc gives each thread its own heap, whose free blocks no other thread can use. A single heap saves a member 15 to 20 MiB,
 * and costs no CPU. The launcher in the packages sets this too.
 */
const MALLOC_ENV = { MALLOC_ARENA_MAX: '1' }
/**
 * Makes glibc return large blocks to the system when they are freed. That saves a busy member 50 MiB, which matters only with little
 * memory.
 */
const LOW_MEMORY_MALLOC_ENV = { MALLOC_MMAP_THRESHOLD_: String(MIB) }
const LITTLE_MEMORY_BYTES_MAX = 1024 * MIB

/**
 * Does not return if it re-executes the process. Call it before anything is opened.
 *
 * @param configuredLimitBytes The value of `--memory-limit-bytes`, once the options have been read.
 */
export function setHeapLimit(configuredLimitBytes = 0): void {
  const memoryBytes = memoryLimitBytes(configuredLimitBytes)
  const wantedOptions = heapOptionsFor(memoryBytes)
  const hasLittleMemory = memoryBytes < LITTLE_MEMORY_BYTES_MAX
  const nodeDefaults = heapOptionsFor(Math.min(process.constrainedMemory() || Number.POSITIVE_INFINITY, totalmem()))
  if (
    wasStartedWith(wantedOptions) ||
    (wasStartedWith([LAUNCHER_OPTION]) && !hasLittleMemory && isDeepStrictEqual(wantedOptions, nodeDefaults))
  )
    return
  const heapOptionsInUse = [[LAUNCHER_OPTION], heapOptionsFor(memoryLimitBytes())].find(wasStartedWith) ?? []
  const otherNodeOptions = process.execArgv.slice(heapOptionsInUse.length)
  if (/--max-(old-space|heap)-size/.test(nodeOptions(otherNodeOptions)) || isReexecUnsafe(configuredLimitBytes > 0))
    return
  const env = { ...MALLOC_ENV, ...(hasLittleMemory && LOW_MEMORY_MALLOC_ENV), ...process.env }
  process.execve?.(
    process.execPath,
    [process.argv0, ...wantedOptions, ...otherNodeOptions, ...process.argv.slice(1)],
    env,
  )
}

function heapOptionsFor(memoryBytes: number): readonly string[] {
  const oldSpaceMib = Math.floor((memoryBytes * HEAP_PERCENT) / 100 / MIB)
  const youngSpaceMib = Math.min(Math.ceil((memoryBytes * YOUNG_FRACTION) / MIB), YOUNG_MIB_MAX)
  return [`--max-old-space-size=${oldSpaceMib}`, `--max-heap-size=${oldSpaceMib + youngSpaceMib}`]
}

function wasStartedWith(options: readonly string[]): boolean {
  return isDeepStrictEqual(process.execArgv.slice(0, options.length), options)
}

/** A re-exec closes all descriptors except the three standard streams, and Node.js's permission model may forbid it. */
function isReexecUnsafe(hasReadOptions: boolean): boolean {
  const settings = Object.entries(process.env).filter(([name]) => /^(MUSTER|ETCD)_/.test(name))
  const words = [...process.argv, ...settings.flat()].join(' ')
  const namesDescriptor = /\/(dev|proc\/self)\/fd\//.test(words) || (hasReadOptions && words.includes('/dev/stdin'))
  const hasIpcOrRestrictions = process.channel !== undefined || /--(inspect|permission)/.test(nodeOptions())
  return namesDescriptor || hasIpcOrRestrictions || process.platform === 'win32'
}
