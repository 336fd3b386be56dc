/** Builds what a member tells of itself: the metrics for Prometheus, and the last hour for the console. */
import type { MemberPort } from '../../http/ports.ts'
import type { HttpServer } from '../../http/server.ts'
import { Metrics } from '../../platform/metrics.ts'
import type { Replica } from '../../replica/replica.ts'
import type { MemberCatalog } from '../catalog/member-catalog.ts'
import type { MemberContext } from '../context.ts'
import type { Health } from '../health/health.ts'
import type { Scrub } from '../health/scrub.ts'
import { registerMetrics } from './member-metrics.ts'
import { RecentStats } from './recent-stats.ts'

export class Telemetry {
  readonly metrics: Metrics
  readonly stats: RecentStats
  readonly #context: MemberContext

  /** @param later parts that are built after this one. They are asked for only while the member runs. */
  constructor(context: MemberContext, later: { port(): MemberPort; http(): HttpServer }) {
    this.#context = context
    this.metrics = new Metrics({ ofProcess: context.home.isEmbedded !== true })
    this.stats = new RecentStats({
      requests: () => this.metrics.requests.counts(),
      dataBytes: () => later.port().dataBytes,
      connections: () => later.http().connections,
      watchers: () => later.http().watchers,
      pending: () => later.port().raftView().lastIndex - later.port().appliedIndex,
    })
  }

  /** A write to the disk took so many milliseconds. */
  synced(ms: number): void {
    this.metrics.observeSync(ms)
    this.stats.synced(ms)
  }

  begin(
    { store }: Replica,
    { space, memory, time, freshness, massExpiry }: Health,
    scrub: Scrub,
    catalog: MemberCatalog,
  ): void {
    const { version, clusterId, usage, directory, tls, stopping } = this.#context
    this.stats.begin(stopping)
    scrub.measure(this.metrics)
    const parts = { store, catalog, data: usage, tls, space, memory, time, freshness, massExpiry }
    registerMetrics(this.metrics, { version, clusterId, directory, ...parts })
  }
}
