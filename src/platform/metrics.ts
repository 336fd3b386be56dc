/**
 * A member's Prometheus registry and request metrics.
 *
 * Metrics have etcd's names where they have the same meaning.
 */
import { Counter, collectDefaultMetrics, exponentialBuckets, Gauge, Histogram, Registry } from 'prom-client'

/** Values, each with its labels. */
type LabelledValues<Label extends string> = Iterable<readonly [Readonly<Record<Label, string>>, number]>

/** The number of completed reads and writes. `successes` counts the successful ones, and `totalLatencyMs` is their total latency. */
export interface RequestCounts {
  readonly reads: number
  readonly writes: number
  readonly successes: number
  readonly totalLatencyMs: number
}

const READS: readonly string[] = ['GET', 'QGET', 'HEAD']

/** Counts requests of the key space. `method` is the HTTP method, or `QGET` for a quorum read. */
export class RequestMeter {
  readonly registry = new Registry()
  readonly #counts = { reads: 0, writes: 0, successes: 0, totalLatencyMs: 0 }
  readonly #received = this.#counter(
    'etcd_http_received_total',
    'Requests to the key space that were answered, except watches.',
    'method',
  )
  readonly #failed = this.#counter('etcd_http_failed_total', 'Requests to the key space that failed.', 'method', 'code')
  readonly #latency = new Histogram({
    name: 'etcd_http_successful_duration_seconds',
    help: 'Latency of successful requests.',
    labelNames: ['method'],
    buckets: exponentialBuckets(0.0005, 2, 13),
    registers: [this.registry],
  })
  readonly watches = this.#counter('etcd_debugging_store_watch_requests_total', 'Watches that were asked for.')
  readonly failedProposals = this.#counter(
    'etcd_server_proposals_failed_total',
    'Writes that were refused, or whose outcome is unknown.',
  )

  /** Records a request that succeeded `ms` after it was read. */
  recordSuccess(method: string, ms: number): void {
    this.#count(method)
    this.#counts.successes += 1
    this.#counts.totalLatencyMs += ms
    this.#latency.observe({ method }, ms / 1000)
  }

  recordFailure(method: string, code: number): void {
    this.#count(method)
    this.#failed.inc({ method, code })
  }

  /** The totals so far. */
  counts(): RequestCounts {
    return { ...this.#counts }
  }

  #count(method: string): void {
    this.#counts[READS.includes(method) ? 'reads' : 'writes'] += 1
    this.#received.inc({ method })
  }

  #counter(name: string, help: string, ...labelNames: string[]): Counter {
    return new Counter({ name, help, labelNames, registers: [this.registry] })
  }
}

/** Alerts written for etcd use both names. In muster a write waits only for the log, so both report that latency. */
const SYNC_HELP_TEXTS = {
  etcd_disk_wal_fsync_duration_seconds: 'Latency of appending to the write-ahead log, including fsync.',
  etcd_disk_backend_commit_duration_seconds:
    'The same as etcd_disk_wal_fsync_duration_seconds: a write waits only for the log.',
}

/** Whether the scraping user may read a directory. Undefined if the scraper has not logged in. */
export type MayRead = ((directory: string) => boolean) | undefined

/** The metrics of one member. */
export class Metrics {
  /** Requests of the key space. */
  readonly requests = new RequestMeter()
  readonly #registry = new Registry()
  readonly #syncs = Object.entries(SYNC_HELP_TEXTS).map(
    ([name, help]) =>
      new Histogram({ name, help, buckets: exponentialBuckets(0.001, 2, 14), registers: [this.requests.registry] }),
  )
  readonly #perScrapeRegistrations: ((metrics: Metrics, mayRead: MayRead) => void)[] = []

  /** @param collectProcessMetrics Whether to collect process metrics too. That cannot be stopped, so a process should do it only once. */
  constructor({ collectProcessMetrics = true }: { readonly collectProcessMetrics?: boolean } = {}) {
    if (!collectProcessMetrics) return
    // Sample the event loop delay every 50 ms. At the default of 10 ms, sampling alone is a fifth of an idle member's CPU.
    collectDefaultMetrics({ register: this.#registry, eventLoopMonitoringPrecision: 50 })
  }

  /** Registers a gauge that is read on each scrape. */
  gauge(name: string, help: string, read: () => number | Promise<number>): void {
    this.labelledGauge(name, help, [], async () => [[{}, await read()]])
  }

  /** Registers a counter that is read on each scrape. */
  counter(name: string, help: string, read: () => number): void {
    new Counter({
      name,
      help,
      registers: [this.#registry],
      collect() {
        this.reset()
        this.inc(read())
      },
    })
  }

  /** Registers a gauge with labels. `read` returns each value with its labels. */
  labelledGauge<Label extends string>(
    name: string,
    help: string,
    labelNames: readonly Label[],
    read: () => LabelledValues<Label> | Promise<LabelledValues<Label>>,
  ): void {
    new Gauge({
      name,
      help,
      labelNames: [...labelNames],
      registers: [this.#registry],
      async collect() {
        const values = await read()
        this.reset()
        for (const [labels, value] of values) this.set(labels, value)
      },
    })
  }

  /** Records that a write took `ms` to reach the disk. */
  observeSync(ms: number): void {
    for (const histogram of this.#syncs) histogram.observe(ms / 1000)
  }

  /** Registers a histogram that the caller updates. */
  registerHistogram(histogram: Histogram): void {
    this.#registry.registerMetric(histogram)
  }

  /** Registers a counter with one label. `read` returns each label value with its count. */
  labelledCounter(name: string, help: string, label: string, read: () => Iterable<readonly [string, number]>): void {
    new Counter({
      name,
      help,
      labelNames: [label],
      registers: [this.#registry],
      collect() {
        this.reset()
        for (const [value, count] of read()) this.inc({ [label]: value }, count)
      },
    })
  }

  /** Adds metrics that depend on the scraper's permissions. They are registered again for each scrape. */
  registerPerScrape(register: (metrics: Metrics, mayRead: MayRead) => void): void {
    this.#perScrapeRegistrations.push(register)
  }

  /** All metrics in the Prometheus text format 0.0.4. */
  async text(mayRead?: MayRead): Promise<string> {
    const perScrape = new Metrics({ collectProcessMetrics: false })
    for (const register of this.#perScrapeRegistrations) register(perScrape, mayRead)
    return Registry.merge([this.#registry, perScrape.#registry, this.requests.registry]).metrics()
  }
}
