/**
 * The last hour of this member in metrics, kept in its memory: charts have a past without anybody who collects it.
 *
 * Owns: when samples are taken, their places in the ring, rates from counts. Leaves to others: counting (whoever fills `StatSources`).
 */
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { cpuUsage, memoryUsage } from 'node:process'
import { METRIC_NAMES, mapMetrics, type ReportMetricName, type ReportMetricSeries } from '../../peer/report.ts'
import type { RequestCounts } from '../../platform/metrics.ts'

/** Samples stand at whole multiples of it in wall time, so those of all members stand side by side. */
const EVERY_MS = 5_000
/** An hour of them: 720 samples of 12 metrics, 4 bytes each, are 35 KB. */
const SAMPLES = 720
/** The folder of the data is looked at once in so many samples: it has hundreds of files. */
const DATA_EVERY = 12
/**
 * Between two looks at the loop, which cost a resting member 0.1 ms of a core each second; every 20 ms it would be 2 ms. A delay that is
 * shorter may be missed.
 */
const LOOP_LOOK_MS = 100

/** Where metrics come from; each is asked once a sample. */
export interface StatSources {
  requests(): RequestCounts
  dataBytes(): number | undefined
  connections(): number
  watchers(): number
  pending(): number
}

export class RecentStats {
  readonly #sources: StatSources
  readonly #wallMs: () => number
  readonly #ring = mapMetrics(() => new Float32Array(SAMPLES).fill(Number.NaN))
  readonly #loop = monitorEventLoopDelay({ resolution: LOOP_LOOK_MS })
  /** Numbers of the first and the latest sample, counted since 1970. */
  #first = 1
  #last = 0
  #beganMs = performance.now()
  #requests: RequestCounts = { reads: 0, writes: 0, timed: 0, ms: 0 }
  #cpu = cpuUsage()
  #dataBytes = Number.NaN
  #syncs = 0
  #syncMs = 0

  constructor(sources: StatSources, wallMs: () => number = Date.now) {
    this.#sources = sources
    this.#wallMs = wallMs
  }

  begin(stopping: AbortSignal): void {
    this.#loop.enable()
    stopping.addEventListener('abort', () => this.#loop.disable())
    this.#wait(stopping)
  }

  /** A write was on the disk after so long. */
  synced(ms: number): void {
    this.#syncs += 1
    this.#syncMs += ms
  }

  /** Takes a sample. A clock that was set back begins a new hour. */
  sample(): void {
    const number = Math.round(this.#wallMs() / EVERY_MS)
    if (number === this.#last) return
    if (this.#last === 0 || number < this.#last) this.#first = number
    else for (let at = Math.max(this.#last + 1, number - SAMPLES); at < number; at += 1) this.#write(at, undefined)
    this.#write(number, this.#measure(number))
    this.#last = number
  }

  /** The latest sample. */
  now(): Record<ReportMetricName, number | null> {
    return mapMetrics((name) => this.#read(name, this.#last))
  }

  /** All samples after a time, the oldest first. */
  since(ms: number): ReportMetricSeries {
    const wanted = Math.min(Math.floor(ms / EVERY_MS), this.#last) + 1
    const first = Math.max(wanted, this.#first, this.#last - SAMPLES + 1)
    const count = this.#last - first + 1
    return {
      fromMs: first * EVERY_MS,
      everyMs: EVERY_MS,
      values: mapMetrics((name) => Array.from({ length: count }, (_, at) => this.#read(name, first + at))),
    }
  }

  #wait(stopping: AbortSignal): void {
    const restMs = EVERY_MS - (this.#wallMs() % EVERY_MS)
    setTimeout(() => {
      if (stopping.aborted) return
      this.sample()
      this.#wait(stopping)
    }, restMs).unref()
  }

  #measure(number: number): Record<ReportMetricName, number> {
    const nowMs = performance.now()
    const seconds = (nowMs - this.#beganMs) / 1000
    const requests = this.#sources.requests()
    const before = this.#requests
    const processor = cpuUsage(this.#cpu)
    if (Number.isNaN(this.#dataBytes) || number % DATA_EVERY === 0) {
      this.#dataBytes = this.#sources.dataBytes() ?? Number.NaN
    }
    const sample = {
      reads: (requests.reads - before.reads) / seconds,
      writes: (requests.writes - before.writes) / seconds,
      requestMs: (requests.ms - before.ms) / (requests.timed - before.timed),
      loopMs: Math.max(0, this.#loop.max / 1e6 - LOOP_LOOK_MS),
      processor: (processor.user + processor.system) / 1e6 / seconds,
      memoryBytes: memoryUsage.rss(),
      dataBytes: this.#dataBytes,
      connections: this.#sources.connections(),
      watchers: this.#sources.watchers(),
      pending: this.#sources.pending(),
      syncs: this.#syncs / seconds,
      syncMs: this.#syncMs / this.#syncs,
    }
    this.#beganMs = nowMs
    this.#requests = requests
    this.#cpu = cpuUsage()
    this.#loop.reset()
    this.#syncs = 0
    this.#syncMs = 0
    return sample
  }

  #write(number: number, sample: Readonly<Record<ReportMetricName, number>> | undefined): void {
    for (const name of METRIC_NAMES) this.#ring[name][number % SAMPLES] = sample?.[name] ?? Number.NaN
  }

  /** Four digits are enough for a chart, and short on the wire. */
  #read(name: ReportMetricName, number: number): number | null {
    const value = this.#ring[name][number % SAMPLES] ?? Number.NaN
    return Number.isFinite(value) ? Number(value.toPrecision(4)) : null
  }
}
