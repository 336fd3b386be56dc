/**
 * What a member counts and measures, in Prometheus text form.
 *
 * Owns: the registry, and the names (those of etcd where they mean the same). Leaves to others: counting.
 */
import { Counter, collectDefaultMetrics, exponentialBuckets, Gauge, Histogram, Registry } from 'prom-client'

/** Values, each with its labels. */
type LabelledValues<Label extends string> = Iterable<readonly [Readonly<Record<Label, string>>, number]>

/** How many requests were answered, and how long those took that were answered with what they asked for. */
export interface RequestCounts {
  readonly reads: number
  readonly writes: number
  readonly timed: number
  readonly ms: number
}

const READS: readonly string[] = ['GET', 'QGET', 'HEAD']

/** Counts requests of the key space. `method` is the HTTP method, or `QGET` for a quorum read. */
export class RequestMeter {
  readonly registry = new Registry()
  readonly #counts = { reads: 0, writes: 0, timed: 0, ms: 0 }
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

  /** A request was answered with what it asked for, `ms` after it was read. */
  succeeded(method: string, ms: number): void {
    this.#count(method)
    this.#counts.timed += 1
    this.#counts.ms += ms
    this.#latency.observe({ method }, ms / 1000)
  }

  failed(method: string, code: number): void {
    this.#count(method)
    this.#failed.inc({ method, code })
  }

  /** All of them so far. */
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

/** Alerts written for etcd use both names. Here a write waits only for the log, so both show that wait. */
const SYNC_HELPS = {
  etcd_disk_wal_fsync_duration_seconds: 'Latency of appending to the write-ahead log, including fsync.',
  etcd_disk_backend_commit_duration_seconds:
    'The same as etcd_disk_wal_fsync_duration_seconds: a write waits only for the log.',
}

/** Which directories whoever scrapes may read. Undefined: nobody has logged in. */
export type MayRead = ((directory: string) => boolean) | undefined

/** The metrics of one member. */
export class Metrics {
  /** Requests of the key space. */
  readonly requests = new RequestMeter()
  readonly #registry = new Registry()
  readonly #syncs = Object.entries(SYNC_HELPS).map(
    ([name, help]) =>
      new Histogram({ name, help, buckets: exponentialBuckets(0.001, 2, 14), registers: [this.requests.registry] }),
  )
  readonly #byReader: ((metrics: Metrics, mayRead: MayRead) => void)[] = []

  /** @param of Whether the process itself is measured, too. That never ends, so a process does it once. */
  constructor({ ofProcess = true }: { readonly ofProcess?: boolean } = {}) {
    if (!ofProcess) return
    // The delay of the loop is looked at every 50 ms: at the default of 10 ms that alone is a fifth of an idle member's CPU.
    collectDefaultMetrics({ register: this.#registry, eventLoopMonitoringPrecision: 50 })
  }

  /** A value that is read when somebody scrapes. */
  gauge(name: string, help: string, read: () => number | Promise<number>): void {
    this.labelledGauge(name, help, [], async () => [[{}, await read()]])
  }

  /** A count that only grows and is read when somebody scrapes. */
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

  /** Values by labels; `read` gives them, each with its labels. */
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

  /** A write was on the disk `ms` after it was handed over. */
  synced(ms: number): void {
    for (const histogram of this.#syncs) histogram.observe(ms / 1000)
  }

  /** A histogram that its owner keeps. */
  add(histogram: Histogram): void {
    this.#registry.registerMetric(histogram)
  }

  /** A count by one label; `read` gives its values with their counts. */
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

  /** Metrics that depend on who asks. They are registered anew for each scrape. */
  byReader(register: (metrics: Metrics, mayRead: MayRead) => void): void {
    this.#byReader.push(register)
  }

  /** Everything in Prometheus text form 0.0.4. */
  async text(mayRead?: MayRead): Promise<string> {
    const own = new Metrics({ ofProcess: false })
    for (const register of this.#byReader) register(own, mayRead)
    return Registry.merge([this.#registry, own.#registry, this.requests.registry]).metrics()
  }
}
