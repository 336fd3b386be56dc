/**
 * Collects the metric samples of all members for the charts, and drops samples older than an hour.
 *
 * In the API's response, `figures` holds a member's time series, and `answers` is `now` if the member is reachable.
 */
import type { ClusterOverview, MemberMetricName } from '../../api/cluster.ts'

const HOUR_MS = 3_600_000
/** The minimum time span of a chart, for members that have just started. */
const SPAN_MS_MIN = 300_000

type SamplesByTime = Map<number, Partial<Record<MemberMetricName, number | null>>>

export class MetricHistory {
  readonly #members = new Map<string, SamplesByTime>()
  #intervalMs = 5000
  /** Wall time of the latest sample; 0 before the first. */
  latestMs = 0
  /** The `since` time for the next request: the earliest of the reachable members' latest samples. */
  nextSinceMs = 0

  add({ members }: ClusterOverview): void {
    for (const { id, figures } of members) {
      if (figures === undefined) continue
      const samples = this.#samplesOf(id)
      this.#intervalMs = figures.everyMs
      for (const [name, values] of Object.entries(figures.values) as [MemberMetricName, readonly (number | null)[]][]) {
        values.forEach((value, at) => {
          const ms = figures.fromMs + at * figures.everyMs
          const sample = samples.get(ms) ?? {}
          sample[name] = value
          samples.set(ms, sample)
          this.latestMs = Math.max(this.latestMs, ms)
        })
      }
    }
    for (const samples of this.#members.values()) {
      for (const ms of samples.keys()) if (ms <= this.latestMs - HOUR_MS) samples.delete(ms)
    }
    const reachable = members.filter(({ answers }) => answers === 'now')
    this.nextSinceMs = Math.min(this.latestMs, ...reachable.map(({ id }) => Math.max(0, ...this.#samplesOf(id).keys())))
  }

  /** Whether there are any samples of this member. */
  hasSamples(id: string): boolean {
    return this.#samplesOf(id).size > 0
  }

  /** The x values in seconds since 1970, evenly spaced over the last hour, or from the first sample if that is more recent. */
  times(): number[] {
    const firstSampleTimes = [...this.#members.values()].map((samples) => Math.min(...samples.keys()))
    const spanMs = Math.max(SPAN_MS_MIN, this.latestMs - Math.min(...firstSampleTimes) + this.#intervalMs)
    const count = Math.min(HOUR_MS, spanMs) / this.#intervalMs
    return Array.from({ length: count }, (_, at) => (this.latestMs - (count - 1 - at) * this.#intervalMs) / 1000)
  }

  seriesOf(id: string, name: MemberMetricName, times: readonly number[]): (number | null)[] {
    const samples = this.#samplesOf(id)
    return times.map((seconds) => samples.get(seconds * 1000)?.[name] ?? null)
  }

  #samplesOf(id: string): SamplesByTime {
    let samples = this.#members.get(id)
    if (samples === undefined) {
      samples = new Map()
      this.#members.set(id, samples)
    }
    return samples
  }
}
