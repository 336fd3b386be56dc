/** Percentiles and medians for the benchmarks. */

/** The value below which `percent` of the sorted numbers lie. NaN for an empty list. */
export function percentile(sorted: readonly number[], percent: number): number {
  const at = Math.ceil((percent / 100) * sorted.length) - 1
  return sorted[Math.max(0, at)] ?? Number.NaN
}

/** The median of unsorted numbers. NaN for an empty list. */
export function median(numbers: readonly number[]): number {
  const sorted = numbers.toSorted((a, b) => a - b)
  const half = Math.floor(sorted.length / 2)
  if (sorted.length === 0) return Number.NaN
  if (sorted.length % 2 === 1) return sorted[half] ?? Number.NaN
  return ((sorted[half - 1] ?? Number.NaN) + (sorted[half] ?? Number.NaN)) / 2
}

/** Computes the percentiles of a load result from unsorted latencies. */
export function latenciesOf(allMs: readonly number[]): Record<'p50Ms' | 'p99Ms' | 'p999Ms', number> {
  const sorted = allMs.toSorted((a, b) => a - b)
  return { p50Ms: percentile(sorted, 50), p99Ms: percentile(sorted, 99), p999Ms: percentile(sorted, 99.9) }
}
