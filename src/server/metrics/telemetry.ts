/** Builds a member's telemetry: the Prometheus metrics, and the last hour of statistics for the console. */
import type { MemberPort } from '../../http/ports.ts'
import type { HttpServer } from '../../http/server.ts'
import { Metrics } from '../../platform/metrics.ts'
import type { Replica } from '../../replica/replica.ts'
import type { MemberCatalog } from '../catalog/member-catalog.ts'
import type { MemberContext } from '../context.ts'
import type { HealthMonitors } from '../health/health.ts'
import type { Scrub } from '../health/scrub.ts'
import { registerMetrics } from './member-metrics.ts'
import { RecentStats } from './recent-stats.ts'

export class Telemetry {
  readonly metrics: Metrics
  readonly stats: RecentStats
  readonly #context: MemberContext

  /** @param lazyParts getters for components that are built later. They are called only while the member runs. */
  constructor(context: MemberContext, lazyParts: { port(): MemberPort; http(): HttpServer }) {
    this.#context = context
    this.metrics = new Metrics({ collectProcessMetrics: context.runtime.isEmbedded !== true })
    this.stats = new RecentStats({
      requests: () => this.metrics.requests.counts(),
      dataBytes: () => lazyParts.port().dataBytes,
      connections: () => lazyParts.http().connections,
      watchers: () => lazyParts.http().watchers,
      unappliedEntries: () => lazyParts.port().raftView().lastIndex - lazyParts.port().appliedIndex,
    })
  }

  /** Records the duration of a disk sync. */
  recordSync(ms: number): void {
    this.metrics.observeSync(ms)
    this.stats.recordSync(ms)
  }

  start(
    { store }: Replica,
    { diskSpace, memory, clusterTime, freshness, massExpiry }: HealthMonitors,
    scrub: Scrub,
    catalog: MemberCatalog,
  ): void {
    const { version, clusterId, diskUsage, directory, tls, stopping } = this.#context
    this.stats.start(stopping)
    scrub.registerMetrics(this.metrics)
    const parts = { store, catalog, diskUsage, tls, space: diskSpace, memory, clusterTime, freshness, massExpiry }
    registerMetrics(this.metrics, { version, clusterId, directory, ...parts })
  }
}
