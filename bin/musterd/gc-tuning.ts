/**
 * Tunes V8's garbage collector so that its pauses do not delay clients.
 *
 * A command cannot pass flags to the Node.js that runs it, so only flags that V8 rereads at run time are used. Programs that embed a member
 * keep their own settings.
 */
import { constants, PerformanceObserver } from 'node:perf_hooks'
import process from 'node:process'
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8'

const MIB = 1024 * 1024
/** A later V8 may not support the flags, and would print a warning on standard error. */
const V8_MAJOR_MAX = 14

/**
 * The bytes allocated between two minor collections. With less, more objects survive a collection and are copied. With more, pauses are
 * longer.
 */
const YOUNG_BYTES = 4 * MIB
/** V8's default for how full the young generation gets before it is collected. */
const TRIGGER_PERCENT_MAX = 80

const SMALL_HEAP_BYTES_MAX = 48 * MIB
/**
 * The heap growth that V8 itself allows a busy program if the heap limit is at least `LARGE_LIMIT_BYTES_MIN`. With a lower limit, V8 and
 * this file both favour saving memory.
 */
const GROWTH_PERCENT = 300
const LARGE_LIMIT_BYTES_MIN = 2048 * MIB
const V8_DEFAULT_GROWTH = 0
/** With a small heap limit, the heap grows in small steps once this fraction of the limit is in use. */
const PRESSURE_FRACTION = 1 / 4
const PRESSURE_GROWTH_PERCENT = 15

/** Updates a V8 flag after garbage collections. `wasFull` is true if one of them was a full collection. */
type GcAdjuster = (wasFull: boolean) => void

/** Call this after the code is loaded, because V8 rejects cached code that was compiled with other flags. */
export function tuneGarbageCollector(): void {
  if (Number.parseInt(process.versions.v8, 10) > V8_MAJOR_MAX) return
  const userFlags = [...process.execArgv, process.env['NODE_OPTIONS'] ?? ''].join(' ').replaceAll('_', '-')
  const adjustments: GcAdjuster[] = []
  if (!/semi-space|minor-gc/.test(userFlags)) adjustments.push(collectYoungOften())
  if (!/heap-growing/.test(userFlags)) adjustments.push(tuneHeapGrowth())
  // Otherwise V8 soon allocates every connection in the old generation, and one that serves a single request costs a fifth more CPU.
  if (!/pretenuring/.test(userFlags)) setFlagsFromString('--no-allocation-site-pretenuring')
  new PerformanceObserver((list) => {
    const wasFull = list
      .getEntries()
      .some((entry) => entry.toJSON().detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR)
    for (const adjust of adjustments) adjust(wasFull)
  }).observe({ type: 'gc' })
}

/**
 * Under load V8 lets the young generation grow to tens of megabytes. Every write leaves long-lived objects, so one collection then copies
 * thousands of writes and stalls every client for 10 to 20 ms. Collecting often, with few threads, costs 5% more CPU. It shortens these
 * pauses and saves a busy member 100 MiB. The size of the young generation is fixed when Node.js starts, but the fill level that triggers a
 * collection can be changed.
 */
function collectYoungOften(): GcAdjuster {
  setFlagsFromString('--no-parallel-scavenge')
  setFlagsFromString('--no-concurrent-array-buffer-sweeping')
  const setTrigger = flagSetter('minor-gc-task-trigger')
  return () => setTrigger(Math.min(TRIGGER_PERCENT_MAX, Math.ceil((100 * YOUNG_BYTES) / youngCapacity())))
}

/**
 * V8 allows a lightly loaded program only a few megabytes between two full collections. A steady writer uses these up every three seconds,
 * and each collection then keeps two cores busy for 20 ms. So a small heap is given the growth that it would get under load. That saves a
 * fifth of the CPU time of small writes.
 *
 * When memory is short, V8 allows too much garbage. It does not count its string table, which lies outside the heap and gains an entry for
 * every short string that `JSON.parse` reads. So a heap under memory pressure is collected more often.
 */
function tuneHeapGrowth(): GcAdjuster {
  const setGrowth = flagSetter('heap-growing-percent')
  const updateGrowth = (): void => {
    const { used_heap_size: used, heap_size_limit: limit } = getHeapStatistics()
    if (limit >= LARGE_LIMIT_BYTES_MIN) setGrowth(used <= SMALL_HEAP_BYTES_MAX ? GROWTH_PERCENT : V8_DEFAULT_GROWTH)
    else setGrowth(used >= limit * PRESSURE_FRACTION ? PRESSURE_GROWTH_PERCENT : V8_DEFAULT_GROWTH)
  }
  updateGrowth()
  return (wasFull) => {
    if (wasFull) updateGrowth()
  }
}

/** Returns a function that sets the flag, unless it has that value already. */
function flagSetter(name: string): (value: number) => void {
  let current: number | undefined
  return (value) => {
    if (value !== current) setFlagsFromString(`--${name}=${value}`)
    current = value
  }
}

function youngCapacity(): number {
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')
  return young === undefined ? 0 : young.space_used_size + young.space_available_size
}
