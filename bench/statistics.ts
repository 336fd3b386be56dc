/** The few sums of the benchmark: percentiles of sorted numbers, medians of unsorted ones. */

/** The value below which `percent` of the sorted numbers lie; NaN for none. */
export function percentile(sorted: readonly number[], percent: number): number {
  const at = Math.ceil((percent / 100) * sorted.length) - 1
  return sorted[Math.max(0, at)] ?? Number.NaN
}

/** The middle of some numbers, or the mean of the two middle ones; NaN for none. */
export function median(numbers: readonly number[]): number {
  const sorted = numbers.toSorted((a, b) => a - b)
  const half = Math.floor(sorted.length / 2)
  if (sorted.length === 0) return Number.NaN
  if (sorted.length % 2 === 1) return sorted[half] ?? Number.NaN
  return ((sorted[half - 1] ?? Number.NaN) + (sorted[half] ?? Number.NaN)) / 2
}

/** The percentiles that a load reports, of unsorted latencies. */
export function latenciesOf(allMs: readonly number[]): Record<'p50Ms' | 'p99Ms' | 'p999Ms', number> {
  const sorted = allMs.toSorted((a, b) => a - b)
  return { p50Ms: percentile(sorted, 50), p99Ms: percentile(sorted, 99), p999Ms: percentile(sorted, 99.9) }
}
