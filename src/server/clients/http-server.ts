/** Builds the HTTP server for clients from the member's options and resource limits. */
import type { CatalogPort, KeyIndexesPort } from '../../http/consul/ports.ts'
import type { RefusedRegistrations } from '../../http/consul/refusals.ts'
import { HTTP_LIMITS } from '../../http/limits.ts'
import type { ConsensusPort, MemberPort } from '../../http/ports.ts'
import { HttpServer } from '../../http/server.ts'
import type { Metrics } from '../../platform/metrics.ts'
import type { ClusterView } from '../cluster/cluster-view.ts'
import type { MemberContext } from '../context.ts'
import { memorySharesOf } from '../health/memory-rules.ts'
import { advertisedHosts, consoleOptionsOf } from '../start/listen.ts'

interface HttpBackends {
  readonly member: MemberPort & ConsensusPort
  readonly cluster: ClusterView
  readonly catalog: CatalogPort
  readonly keyIndexes: KeyIndexesPort
  readonly refusals: RefusedRegistrations
  readonly metrics: Metrics
}

export function buildHttpServer(
  { config, log, tls, folder, fileBudget, version, memoryBytes, runtime, overload }: MemberContext,
  { member, cluster, catalog, keyIndexes, refusals, metrics }: HttpBackends,
): HttpServer {
  const clientTls = tls.client
  metrics.counter(
    'muster_consul_registrations_refused_total',
    "Attempts to register a service through Consul's API that this member, or a proxy before it, has refused.",
    () => refusals.total,
  )
  return new HttpServer({
    metrics,
    version,
    cluster,
    folder,
    member,
    consul: { catalog, keyIndexes, refusals, datacenter: config.dnsDatacenter },
    log,
    // No log level silences the audit log, except in a program that brings its own logger.
    auditLog: runtime.isEmbedded === true ? log : log.child({}, { level: 'info' }),
    requireLogin: config.requireLogin,
    enforceLogin: config.enforceLogin,
    setLogLevel: (level) => {
      log.level = level
      // The field cannot be called `level`, which is the level of the log line itself.
      log.info({ to: level }, 'the log level was changed')
    },
    console: consoleOptionsOf(config),
    legacyEndpoints: config.legacyEndpoints,
    hostWhitelist: config.hostWhitelist,
    ownNames: advertisedHosts(config),
    limits: {
      bodyBytesMax: config.maxRequestBytes,
      bodiesBytesMax: Math.min(HTTP_LIMITS.bodiesBytesMax, memorySharesOf(memoryBytes).queue),
      bodyCacheBytesMax: Math.min(HTTP_LIMITS.bodyCacheBytesMax, memorySharesOf(memoryBytes).queue / 8),
      catalogBytesMax: Math.min(HTTP_LIMITS.catalogBytesMax, memorySharesOf(memoryBytes).queue),
      valueBytesMax: config.maxValueBytes,
      openFilesMax: fileBudget.filesMax,
      connectionsMax: fileBudget.clientConnections,
      metricsConnectionsMax: fileBudget.metricsConnections,
      watchersMax: config.maxWatchers,
      inFlightMax: config.maxRequestsInFlight,
    },
    ...(clientTls === undefined
      ? {}
      : {
          makeSecureServer: (...args) => clientTls.createServer(...args, overload),
          hasCertificateFor: (name) => clientTls.hasCertificateFor(name),
          clientCertAuth: config.clientTls.clientCertAuth,
        }),
    ...(config.cors.length === 0 ? {} : { cors: config.cors.includes('*') ? ('*' as const) : config.cors }),
  })
}
