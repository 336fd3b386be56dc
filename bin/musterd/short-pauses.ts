/**
 * Keeps V8's own work from holding up clients.
 *
 * Owns: the flags of V8 that `musterd` sets. A command cannot pass flags to its own Node.js, so these are all flags that V8 reads anew each
 * time. Programs that embed a member keep their own settings.
 */
import { constants, PerformanceObserver } from 'node:perf_hooks'
import process from 'node:process'
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8'

const MIB = 1024 * 1024
/** A later V8 may not know the flags, and would complain on standard error. */
const V8_MAJOR_MAX = 14

/** Allocated between two collections. Too low: more objects outlive one, and are copied. Too high: longer pauses. */
const YOUNG_BYTES = 4 * MIB
/** V8's default. */
const FULL_PERCENT_MAX = 80

const SMALL_HEAP_BYTES_MAX = 48 * MIB
/** What V8 itself allows a busy program, if its heap may reach `ROOMY_LIMIT_BYTES_MIN`. With a lower limit it saves memory, and so do we. */
const GROWTH_PERCENT = 300
const ROOMY_LIMIT_BYTES_MIN = 2048 * MIB
const GROWTH_AS_V8_LIKES = 0
/** From this part of a limit that is not roomy, the heap grows in small steps. */
const CROWDED_PART = 1 / 4
const CROWDED_GROWTH_PERCENT = 15

/** Sets a flag anew after collections, among which there may have been a full one. */
type Adjust = (wasFull: boolean) => void

/** Call it once the code is loaded: V8 refuses compiled code that was kept under other flags. */
export function keepPausesShort(): void {
  if (Number.parseInt(process.versions.v8, 10) > V8_MAJOR_MAX) return
  const given = [...process.execArgv, process.env['NODE_OPTIONS'] ?? ''].join(' ').replaceAll('_', '-')
  const adjustments: Adjust[] = []
  if (!/semi-space|minor-gc/.test(given)) adjustments.push(collectYoungOften())
  if (!/heap-growing/.test(given)) adjustments.push(steerHeapGrowth())
  new PerformanceObserver((list) => {
    const wasFull = list
      .getEntries()
      .some((entry) => entry.toJSON().detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR)
    for (const adjust of adjustments) adjust(wasFull)
  }).observe({ type: 'gc' })
}

/**
 * Under load V8 lets the young generation grow to tens of megabytes. Every write leaves objects that live on, so one collection then copies
 * thousands of writes, and holds every client for 10 to 20 ms. Collecting often, with few threads, costs a twentieth more CPU. It shortens
 * these pauses, and saves a busy member 100 MiB. The size of that generation is fixed when Node.js starts, but how full it may get is not.
 */
function collectYoungOften(): Adjust {
  setFlagsFromString('--no-parallel-scavenge')
  setFlagsFromString('--no-concurrent-array-buffer-sweeping')
  const setTrigger = numberFlag('minor-gc-task-trigger')
  return () => setTrigger(Math.min(FULL_PERCENT_MAX, Math.ceil((100 * YOUNG_BYTES) / youngCapacity())))
}

/**
 * V8 grants a calm program only a few megabytes between two full collections. A steady writer uses these up every three seconds, and each
 * collection then keeps two cores busy for 20 ms. So a small heap gets the room that it would get under load. That saves a fifth of the
 * CPU of small writes.
 *
 * Where memory is short, V8 allows too much garbage. It does not count its table of strings, which lies outside the heap and gains an entry
 * for every short string that `JSON.parse` meets. So a crowded heap is collected more often.
 */
function steerHeapGrowth(): Adjust {
  const setGrowth = numberFlag('heap-growing-percent')
  const decide = (): void => {
    const { used_heap_size: used, heap_size_limit: limit } = getHeapStatistics()
    if (limit >= ROOMY_LIMIT_BYTES_MIN) setGrowth(used <= SMALL_HEAP_BYTES_MAX ? GROWTH_PERCENT : GROWTH_AS_V8_LIKES)
    else setGrowth(used >= limit * CROWDED_PART ? CROWDED_GROWTH_PERCENT : GROWTH_AS_V8_LIKES)
  }
  decide()
  return (wasFull) => {
    if (wasFull) decide()
  }
}

/** Returns a function that sets the flag, unless it has that value already. */
function numberFlag(name: string): (value: number) => void {
  let present: number | undefined
  return (value) => {
    if (value !== present) setFlagsFromString(`--${name}=${value}`)
    present = value
  }
}

function youngCapacity(): number {
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')
  return young === undefined ? 0 : young.space_used_size + young.space_available_size
}
