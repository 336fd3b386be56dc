/**
 * Registers a member's Prometheus metrics. Each value is read at scrape time.
 *
 * The metrics that etcd's alert rules and dashboards need are in `http/etcd/metrics.ts`, and those for disk damage are in
 * `health/scrub.ts`.
 */

import { join } from 'node:path'
import { LAST_SNAPSHOT_KEY, lastSnapshotMs } from '../../disk/backup/last-snapshot.ts'
import { DiskUsage } from '../../disk/usage.ts'
import type { FreshnessView } from '../../http/ports.ts'
import { CAPACITY_STAGES } from '../../peer/vitals.ts'
import { dnsCache } from '../../platform/dns-cache.ts'
import type { Metrics } from '../../platform/metrics.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import type { MassExpiryMonitor } from '../catalog/mass-expiry.ts'
import type { MemberCatalog } from '../catalog/member-catalog.ts'
import type { ClusterTime } from '../health/cluster-time.ts'
import type { DiskSpaceMonitor } from '../health/disk-space.ts'
import type { MemoryMonitor } from '../health/memory.ts'
import type { MemberTls } from '../tls/member-tls.ts'
import { registerCertificateMetrics, registerTokenMetrics } from './credential-metrics.ts'
import { ServiceCounter, type ServiceSummary } from './service-counts.ts'

export interface MetricSources {
  /** The version of muster. */
  readonly version: string
  readonly clusterId: string
  readonly store: StateMachine
  readonly catalog: MemberCatalog
  /** The data directory, and its disk usage. */
  readonly directory: string
  readonly diskUsage: DiskUsage
  readonly tls: MemberTls
  readonly space: Pick<DiskSpaceMonitor, 'databaseBytesMax' | 'stage'>
  readonly memory: Pick<MemoryMonitor, 'memoryBytes' | 'limitBytes' | 'stage'>
  readonly clusterTime: Pick<ClusterTime, 'aheadMs'>
  readonly freshness: FreshnessView
  readonly massExpiry: Pick<MassExpiryMonitor, 'totals'>
}

export function registerMetrics(metrics: Metrics, sources: MetricSources): void {
  const { version, clusterId, store, directory, diskUsage, tls, space, memory, clusterTime } = sources
  metrics.labelledGauge('muster_build_info', 'The version of muster that runs.', ['version'], () => [[{ version }, 1]])
  registerDiskMetrics(metrics, diskUsage, new DiskUsage(join(directory, 'db')), space)
  registerMemoryMetrics(metrics, store, memory)
  metrics.gauge(
    'muster_clock_difference_seconds',
    'How far the clock of this member is behind those of most members; negative where it is ahead. 0: less than a second.',
    () => clusterTime.aheadMs / 1000,
  )
  registerCertificateMetrics(metrics, tls)
  registerTokenMetrics(metrics, store.auth)
  metrics.gauge(
    'muster_last_snapshot_timestamp_seconds',
    'When muster snapshot save last saved a snapshot of the cluster. 0: never.',
    () => lastSnapshotMs(store.tree.find(LAST_SNAPSHOT_KEY)?.value, clusterId) / 1000,
  )
  metrics.gauge('muster_history_events', 'Events that a watch can look back to.', () => store.history.length)
  metrics.gauge('muster_history_first_index', 'The oldest index that a watch can begin at.', () => {
    return store.history.clearedTo + 1
  })
  metrics.gauge('muster_watchers_catching_up', 'Watches that are catching up on past events.', () => {
    return store.watchers.catchingUpCount
  })
  metrics.gauge(
    'muster_data_age_seconds',
    'How old the data of this member may be.',
    () => sources.freshness.ageMs / 1000,
  )
  metrics.gauge(
    'muster_slow_host_names',
    'Names whose look-up took a second or more in the last ten minutes.',
    () => dnsCache.timedOutCount,
  )
  registerRenewalMetrics(metrics, sources.massExpiry)
  const counts = new ServiceCounter(sources.catalog, store.auth)
  metrics.registerPerScrape((scrapeMetrics, mayRead) =>
    registerServiceMetrics(scrapeMetrics, counts.summarize(mayRead)),
  )
}

function registerRenewalMetrics(metrics: Metrics, monitor: MetricSources['massExpiry']): void {
  metrics.gauge(
    'muster_instances_overdue',
    'Instances that have missed a renewal, and will expire.',
    () => monitor.totals.overdue,
  )
  metrics.gauge(
    'muster_instances_unconfirmed',
    'Instances that --hold-mass-expiry keeps listed.',
    () => monitor.totals.unconfirmed,
  )
  metrics.gauge(
    'muster_mass_expiry_services',
    'Services in which most instances have stopped renewing.',
    () => monitor.totals.services,
  )
}

function registerDiskMetrics(
  metrics: Metrics,
  diskUsage: DiskUsage,
  database: DiskUsage,
  space: Pick<DiskSpaceMonitor, 'databaseBytesMax' | 'stage'>,
): void {
  metrics.gauge(
    'etcd_mvcc_db_total_size_in_use_in_bytes',
    'Size of the database in use, without damaged files that were set aside.',
    () => database.bytes ?? Number.NaN,
  )
  metrics.gauge(
    'etcd_server_quota_backend_bytes',
    'What the database can grow to before writes that need more room may be refused: by --quota-backend-bytes or the size of the disk.',
    () => space.databaseBytesMax ?? Number.NaN,
  )
  metrics.gauge(
    'muster_space_stage',
    'Disk space of this member: 0 enough, 1 low, 2 full, 3 it accepts no more changes.',
    () => CAPACITY_STAGES.indexOf(space.stage),
  )
  metrics.gauge(
    'muster_disk_free_bytes',
    'Free space on the disk of the data directory.',
    () => diskUsage.space?.freeBytes ?? Number.NaN,
  )
  metrics.gauge('muster_disk_size_bytes', 'Size of that disk.', () => diskUsage.space?.totalBytes ?? Number.NaN)
}

function registerMemoryMetrics(metrics: Metrics, store: StateMachine, memory: MetricSources['memory']): void {
  metrics.gauge('muster_memory_limit_bytes', 'The memory that this member may use.', () => memory.memoryBytes)
  metrics.gauge('muster_store_memory_bytes', 'The memory that keys and values take.', () => store.tree.bytes)
  metrics.gauge(
    'muster_store_memory_limit_bytes',
    'What keys and values may take before writes that need more are refused. The member with the least memory or the smallest disk decides.',
    () => memory.limitBytes,
  )
  metrics.gauge(
    'muster_memory_stage',
    'Memory of this member: 0 enough, 1 low, 2 full, 3 it accepts no more changes.',
    () => CAPACITY_STAGES.indexOf(memory.stage),
  )
}

function registerServiceMetrics(metrics: Metrics, summary: Promise<ServiceSummary>): void {
  metrics.gauge('muster_services_unlisted', 'Services that muster_service_instances leaves out.', async () => {
    const { listed, up, down } = await summary
    return up + down - listed.size
  })
  metrics.labelledGauge(
    'muster_service_instances',
    'Registered instances below /services. At most 1000 services are listed, and only those that guests or the login of the scraper may read.',
    ['service', 'status'],
    async () => {
      const { listed } = await summary
      return [...listed].flatMap(([service, instances]) => {
        // `passing` is always exported, so that a service without instances shows 0 instead of a missing series.
        const statuses = (['passing', 'warning', 'critical', 'draining'] as const).filter((status) => {
          return status === 'passing' || instances[status] > 0
        })
        return statuses.map((status) => [{ service, status }, instances[status]] as const)
      })
    },
  )
  metrics.labelledGauge(
    'muster_services',
    'All registered services: up with an instance that takes connections, down without.',
    ['state'],
    async () => {
      const { up, down } = await summary
      return [
        [{ state: 'up' }, up],
        [{ state: 'down' }, down],
      ]
    },
  )
}
