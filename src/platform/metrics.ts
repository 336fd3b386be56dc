/**
 * What a member counts and measures, in Prometheus text form.
 *
 * Owns: the registry, the names (those of etcd where they mean the same), and the counters of the hot path, which are plain
 * numbers that are only looked at when somebody scrapes. Leaves to others: counting.
 */
import { Counter, collectDefaultMetrics, Gauge, Registry } from 'prom-client'

/** Upper bounds of the buckets for requests, in seconds: etcd's. */
const REQUEST_BOUNDS_S = [0.0005, 0.001, 0.002, 0.004, 0.008, 0.016, 0.032, 0.064, 0.128, 0.256, 0.512, 1.024, 2.048]
/** The same for writes to the disk. */
const SYNC_BOUNDS_S = [0.001, 0.002, 0.004, 0.008, 0.016, 0.032, 0.064, 0.128, 0.256, 0.512, 1.024, 2.048, 4.096, 8.192]

/** The same for the way to another member and back. */
export const ROUND_TRIP_BOUNDS_S = Array.from({ length: 16 }, (_, at) => 0.0001 * 2 ** at)

/** How long something took, counted by buckets. */
export class Durations {
  readonly #boundsS: readonly number[]
  readonly #buckets: number[]
  #sumMs = 0
  #count = 0

  constructor(boundsS: readonly number[]) {
    this.#boundsS = boundsS
    this.#buckets = boundsS.map(() => 0)
  }

  get count(): number {
    return this.#count
  }

  get sumMs(): number {
    return this.#sumMs
  }

  add(ms: number): void {
    this.#count += 1
    this.#sumMs += ms
    for (let at = 0; at < this.#boundsS.length; at += 1) {
      if (ms <= (this.#boundsS[at] as number) * 1000) {
        this.#buckets[at] = (this.#buckets[at] as number) + 1
        break
      }
    }
  }

  /** Prometheus text. @param labels As they stand between the braces; empty: none. */
  lines(name: string, labels: string): string[] {
    const before = labels === '' ? '' : `${labels},`
    const own = labels === '' ? '' : `{${labels}}`
    const lines: string[] = []
    let total = 0
    this.#boundsS.forEach((bound, at) => {
      total += this.#buckets[at] as number
      lines.push(`${name}_bucket{${before}le="${bound}"} ${total}`)
    })
    lines.push(`${name}_bucket{${before}le="+Inf"} ${this.#count}`)
    lines.push(`${name}_sum${own} ${this.#sumMs / 1000}`)
    lines.push(`${name}_count${own} ${this.#count}`)
    return lines
  }
}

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
  readonly #succeeded = new Map<string, Durations>()
  readonly #failed = new Map<string, number>()
  #watches = 0
  #proposalsFailed = 0

  /** A request was answered with what it asked for, `ms` after it was read. */
  succeeded(method: string, ms: number): void {
    let durations = this.#succeeded.get(method)
    if (durations === undefined) {
      durations = new Durations(REQUEST_BOUNDS_S)
      this.#succeeded.set(method, durations)
    }
    durations.add(ms)
  }

  /** A request was answered with an error. */
  failed(method: string, status: number): void {
    const labels = `method="${method}",code="${status}"`
    this.#failed.set(labels, (this.#failed.get(labels) ?? 0) + 1)
  }

  /** A watch was asked for. */
  watched(): void {
    this.#watches += 1
  }

  /** A write was not done as far as this member knows: no leader, no answer in time, no room. */
  proposalFailed(): void {
    this.#proposalsFailed += 1
  }

  /** All of them so far. */
  counts(): RequestCounts {
    const counts = { reads: 0, writes: 0, timed: 0, ms: 0 }
    const add = (method: string, count: number): void => {
      counts[READS.includes(method) ? 'reads' : 'writes'] += count
    }
    for (const [method, { count, sumMs }] of this.#succeeded) {
      add(method, count)
      counts.timed += count
      counts.ms += sumMs
    }
    for (const [labels, count] of this.#failed) add(labels.slice(8, labels.indexOf('"', 8)), count)
    return counts
  }

  /** Prometheus text. */
  text(): string {
    const received = new Map<string, number>()
    for (const [method, { count }] of this.#succeeded) received.set(method, count)
    for (const [labels, count] of this.#failed) {
      const method = labels.slice(8, labels.indexOf('"', 8))
      received.set(method, (received.get(method) ?? 0) + count)
    }
    const lines = [
      '# HELP etcd_http_received_total Requests to the key space that were answered, except watches.',
      '# TYPE etcd_http_received_total counter',
      ...[...received].map(([method, count]) => `etcd_http_received_total{method="${method}"} ${count}`),
      '# HELP etcd_http_failed_total Requests to the key space that failed.',
      '# TYPE etcd_http_failed_total counter',
      ...[...this.#failed].map(([labels, count]) => `etcd_http_failed_total{${labels}} ${count}`),
      '# HELP etcd_http_successful_duration_seconds Latency of successful requests.',
      '# TYPE etcd_http_successful_duration_seconds histogram',
      ...[...this.#succeeded].flatMap(([method, durations]) => {
        return durations.lines('etcd_http_successful_duration_seconds', `method="${method}"`)
      }),
      '# HELP etcd_debugging_store_watch_requests_total Watches that were asked for.',
      '# TYPE etcd_debugging_store_watch_requests_total counter',
      `etcd_debugging_store_watch_requests_total ${this.#watches}`,
      '# HELP etcd_server_proposals_failed_total Writes that were refused, or whose outcome is unknown.',
      '# TYPE etcd_server_proposals_failed_total counter',
      `etcd_server_proposals_failed_total ${this.#proposalsFailed}`,
    ]
    return `${lines.join('\n')}\n`
  }
}

/** Measures writes to the disk that were waited for. */
class SyncMeter {
  readonly #durations = new Durations(SYNC_BOUNDS_S)

  /** A write was on the disk `ms` after it was handed over. */
  synced(ms: number): void {
    this.#durations.add(ms)
  }

  /** Prometheus text. */
  text(): string {
    return (
      histogramText(
        'etcd_disk_wal_fsync_duration_seconds',
        'Latency of appending to the write-ahead log, including fsync.',
        [['', this.#durations]],
      ) +
      // Alerts written for etcd ask for both names. Here a write waits only for the log, so both show that wait.
      histogramText(
        'etcd_disk_backend_commit_duration_seconds',
        'The same as etcd_disk_wal_fsync_duration_seconds: a write waits only for the log.',
        [['', this.#durations]],
      )
    )
  }
}

/** Prometheus text of a histogram. @param series Labels as they stand between the braces, with what was counted. */
function histogramText(name: string, help: string, series: Iterable<readonly [string, Durations]>): string {
  const lines = [`# HELP ${name} ${help}`, `# TYPE ${name} histogram`]
  for (const [labels, durations] of series) lines.push(...durations.lines(name, labels))
  return `${lines.join('\n')}\n`
}

/** Which directories whoever scrapes may read. Undefined: nobody has logged in. */
export type MayRead = ((directory: string) => boolean) | undefined

/** The metrics of one member. */
export class Metrics {
  /** Requests of the key space. */
  readonly requests = new RequestMeter()
  /** Writes to the disk. */
  readonly syncs = new SyncMeter()
  readonly #registry = new Registry()
  readonly #histograms: (() => string)[] = []
  readonly #byReader: ((metrics: Metrics, mayRead: MayRead) => void)[] = []

  /** @param of Whether the process itself is measured, too. That never ends, so a process does it once. */
  constructor({ ofProcess = true }: { readonly ofProcess?: boolean } = {}) {
    if (!ofProcess) return
    // The delay of the loop is looked at every 50 ms: at the default of 10 ms that alone is a fifth of an idle member's CPU.
    collectDefaultMetrics({ register: this.#registry, eventLoopMonitoringPrecision: 50 })
  }

  /** A value that is read when somebody scrapes. */
  gauge(name: string, help: string, read: () => number | Promise<number>): void {
    new Gauge({
      name,
      help,
      registers: [this.#registry],
      async collect() {
        this.set(await read())
      },
    })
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

  /** Durations by one label; `read` gives its values, which need no escaping, with what was counted for each. */
  labelledHistogram(
    name: string,
    help: string,
    label: string,
    read: () => Iterable<readonly [string, Durations]>,
  ): void {
    this.#histograms.push(() => {
      return histogramText(
        name,
        help,
        [...read()].map(([value, durations]) => [`${label}="${value}"`, durations] as const),
      )
    })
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
    const registry = Registry.merge([this.#registry, own.#registry])
    const histograms = this.#histograms.map((text) => text()).join('')
    return (await registry.metrics()) + this.requests.text() + this.syncs.text() + histograms
  }
}
