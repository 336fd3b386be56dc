/**
 * Keeps the last hour of this member's metrics in a ring buffer, so that the console's charts have a history without an external collector.
 */
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { cpuUsage } from 'node:process'
import { METRIC_NAMES, mapMetrics, type ReportMetricName, type ReportMetricSeries } from '../../peer/report.ts'
import type { RequestCounts } from '../../platform/metrics.ts'
import { residentBytes } from '../../platform/supervisor/memory-limit.ts'

/** Samples are taken at whole multiples of this interval in wall time, so the samples of all members line up. */
const SAMPLE_INTERVAL_MS = 5_000
/** One hour. 720 samples of 12 metrics, at 4 bytes each, take 35 KB. */
const SAMPLES_MAX = 720
/** The data directory is measured only once in this many samples, since it has hundreds of files. */
const DATA_SIZE_EVERY_SAMPLES = 12
/**
 * The sampling interval for event loop delay. It costs an idle member 0.1 ms of CPU per second, where 20 ms would cost 2 ms. A shorter
 * delay may be missed.
 */
const LOOP_RESOLUTION_MS = 100

/** The sources of the metrics. Each is read once per sample. */
export interface StatSources {
  requests(): RequestCounts
  dataBytes(): number | undefined
  connections(): number
  watchers(): number
  unappliedEntries(): number
}

export class RecentStats {
  readonly #sources: StatSources
  readonly #wallMs: () => number
  readonly #ring = mapMetrics(() => new Float32Array(SAMPLES_MAX).fill(Number.NaN))
  readonly #eventLoopDelay = monitorEventLoopDelay({ resolution: LOOP_RESOLUTION_MS })
  /** The numbers of the first and the latest sample, counted in intervals since 1970. */
  #firstSample = 1
  #lastSample = 0
  #intervalStartMs = performance.now()
  #requests: RequestCounts = { reads: 0, writes: 0, successes: 0, totalLatencyMs: 0 }
  #cpu = cpuUsage()
  #dataBytes = Number.NaN
  #syncs = 0
  #syncMs = 0

  constructor(sources: StatSources, wallMs: () => number = Date.now) {
    this.#sources = sources
    this.#wallMs = wallMs
  }

  start(stopping: AbortSignal): void {
    this.#eventLoopDelay.enable()
    stopping.addEventListener('abort', () => this.#eventLoopDelay.disable())
    this.#scheduleSample(stopping)
  }

  /** Records the duration of a disk sync. */
  recordSync(ms: number): void {
    this.#syncs += 1
    this.#syncMs += ms
  }

  /** Takes a sample. If the clock was set back, the history restarts. */
  sample(): void {
    const sampleNumber = Math.round(this.#wallMs() / SAMPLE_INTERVAL_MS)
    if (sampleNumber === this.#lastSample) return
    if (this.#lastSample === 0 || sampleNumber < this.#lastSample) this.#firstSample = sampleNumber
    else
      for (let at = Math.max(this.#lastSample + 1, sampleNumber - SAMPLES_MAX); at < sampleNumber; at += 1)
        this.#write(at, undefined)
    this.#write(sampleNumber, this.#measure(sampleNumber))
    this.#lastSample = sampleNumber
  }

  /** The latest sample. */
  latest(): Record<ReportMetricName, number | null> {
    return mapMetrics((name) => this.#read(name, this.#lastSample))
  }

  /** All samples after a time, the oldest first. */
  samplesSince(ms: number): ReportMetricSeries {
    const wanted = Math.min(Math.floor(ms / SAMPLE_INTERVAL_MS), this.#lastSample) + 1
    const first = Math.max(wanted, this.#firstSample, this.#lastSample - SAMPLES_MAX + 1)
    const count = this.#lastSample - first + 1
    return {
      fromMs: first * SAMPLE_INTERVAL_MS,
      everyMs: SAMPLE_INTERVAL_MS,
      values: mapMetrics((name) => Array.from({ length: count }, (_, at) => this.#read(name, first + at))),
    }
  }

  #scheduleSample(stopping: AbortSignal): void {
    const delayMs = SAMPLE_INTERVAL_MS - (this.#wallMs() % SAMPLE_INTERVAL_MS)
    setTimeout(() => {
      if (stopping.aborted) return
      this.sample()
      this.#scheduleSample(stopping)
    }, delayMs).unref()
  }

  #measure(sampleNumber: number): Record<ReportMetricName, number> {
    const nowMs = performance.now()
    const seconds = (nowMs - this.#intervalStartMs) / 1000
    const requests = this.#sources.requests()
    const before = this.#requests
    const cpu = cpuUsage(this.#cpu)
    if (Number.isNaN(this.#dataBytes) || sampleNumber % DATA_SIZE_EVERY_SAMPLES === 0) {
      this.#dataBytes = this.#sources.dataBytes() ?? Number.NaN
    }
    const sample = {
      reads: (requests.reads - before.reads) / seconds,
      writes: (requests.writes - before.writes) / seconds,
      requestMs: (requests.totalLatencyMs - before.totalLatencyMs) / (requests.successes - before.successes),
      loopMs: Math.max(0, this.#eventLoopDelay.max / 1e6 - LOOP_RESOLUTION_MS),
      processor: (cpu.user + cpu.system) / 1e6 / seconds,
      memoryBytes: residentBytes(),
      dataBytes: this.#dataBytes,
      connections: this.#sources.connections(),
      watchers: this.#sources.watchers(),
      pending: this.#sources.unappliedEntries(),
      syncs: this.#syncs / seconds,
      syncMs: this.#syncMs / this.#syncs,
    }
    this.#intervalStartMs = nowMs
    this.#requests = requests
    this.#cpu = cpuUsage()
    this.#eventLoopDelay.reset()
    this.#syncs = 0
    this.#syncMs = 0
    return sample
  }

  #write(sampleNumber: number, sample: Readonly<Record<ReportMetricName, number>> | undefined): void {
    for (const name of METRIC_NAMES) this.#ring[name][sampleNumber % SAMPLES_MAX] = sample?.[name] ?? Number.NaN
  }

  /** Four digits are enough for a chart, and short on the wire. */
  #read(name: ReportMetricName, sampleNumber: number): number | null {
    const value = this.#ring[name][sampleNumber % SAMPLES_MAX] ?? Number.NaN
    return Number.isFinite(value) ? Number(value.toPrecision(4)) : null
  }
}
