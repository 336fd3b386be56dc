/**
 * Keeps V8's collections of young objects short.
 *
 * Owns: two flags of V8. Under load V8 lets the young generation grow to tens of megabytes. Every write leaves objects that live on, so
 * one collection then copies thousands of writes, takes all cores for it, and holds every client for 10 to 20 ms. Collecting often, on this
 * thread alone, costs about the same in sum. Programs that embed a member keep their own settings.
 *
 * The size of that generation is fixed when Node.js starts, and a command cannot pass flags to its own Node.js. But V8 reads anew after each
 * collection how full it may get.
 */
import { PerformanceObserver } from 'node:perf_hooks'
import process from 'node:process'
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8'

/** Allocated between two collections. Too low: more objects outlive one, and are copied. Too high: longer pauses. */
const YOUNG_BYTES = 4 * 1024 * 1024
/** V8's default. */
const FULL_PERCENT_MAX = 80
/** A later V8 may not know the flags, and would complain on standard error. */
const V8_MAJOR_MAX = 14

/** Call it once the code is loaded: V8 refuses compiled code that was kept under other flags. */
export function keepCollectionsShort(): void {
  const given = [...process.execArgv, process.env['NODE_OPTIONS'] ?? '']
  const isChosenByOperator = given.some((words) => /semi[-_]space|minor[-_]gc/.test(words))
  if (isChosenByOperator || Number.parseInt(process.versions.v8, 10) > V8_MAJOR_MAX) return
  setFlagsFromString('--no-parallel-scavenge')
  let percent = FULL_PERCENT_MAX
  new PerformanceObserver(() => {
    const wanted = Math.min(FULL_PERCENT_MAX, Math.ceil((100 * YOUNG_BYTES) / youngCapacity()))
    if (wanted === percent) return
    percent = wanted
    setFlagsFromString(`--minor-gc-task-trigger=${percent}`)
  }).observe({ type: 'gc' })
}

function youngCapacity(): number {
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')
  return young === undefined ? 0 : young.space_used_size + young.space_available_size
}
