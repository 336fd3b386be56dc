/** Builds a member's fastify instance and registers all route plugins. */

import type { FastifyInstance } from 'fastify'
import { denialHeaders } from '../access/denial.ts'
import type { EventStreams } from '../changes/event-streams.ts'
import { changeRoutes } from '../changes/routes.ts'
import { clientRoutes } from '../clients/routes.ts'
import type { BlockedQueries } from '../consul/blocked-queries.ts'
import type { ConsulSources } from '../consul/ports.ts'
import { consulRoutes } from '../consul/routes.ts'
import { authRoutes } from '../etcd/auth.ts'
import { debugRoutes } from '../etcd/debug.ts'
import { healthRoutes } from '../etcd/health.ts'
import { legacyClusterRoutes } from '../etcd/legacy/cluster.ts'
import { moduleRoutes } from '../etcd/legacy/modules.ts'
import { type LocalLogLevel, logLevelRoutes } from '../etcd/log-level.ts'
import { memberRoutes } from '../etcd/members.ts'
import { statsRoutes } from '../etcd/stats.ts'
import type { KeysHandler } from '../keys/handler.ts'
import { KeyApiError } from '../keys/key-api-error.ts'
import { errorHeaders, unconfirmedResponse } from '../keys/responses.ts'
import { keysRoutes } from '../keys/routes.ts'
import { accessRoutes } from '../muster/access-routes.ts'
import { type ClusterPort, clusterReportRoutes } from '../muster/cluster-report.ts'
import { type ConsoleMode, consoleRoutes } from '../muster/console.ts'
import { currentUserRoutes } from '../muster/current-user.ts'
import { exportRoutes } from '../muster/export.ts'
import { type FolderPort, folderRoutes } from '../muster/folder.ts'
import { purgeRoutes } from '../muster/purge.ts'
import { snapshotRoutes } from '../muster/snapshot.ts'
import { statusRoutes } from '../muster/status.ts'
import { storeIndexRoutes } from '../muster/store-index.ts'
import { baseApp } from './base-app.ts'
import type { RouteContext } from './context.ts'
import { enforceDeclarations } from './declarations.ts'
import { AccessUnconfirmed } from './errors.ts'
import { replyWithError } from './reply.ts'

/** The optional features of a server. */
export interface OptionalResources {
  /** Changes the log level, for `/config/local/log`. */
  readonly setLogLevel?: (level: LocalLogLevel) => void
  /** Whether to serve the etcd 0.4 endpoints that 2.0 dropped. */
  readonly legacyEndpoints?: boolean
  /** The web console, and where its files are. */
  readonly console?: { readonly mode: ConsoleMode; readonly folder: string }
  /** Reports on all members, for `/muster/v1/cluster`. */
  readonly cluster?: ClusterPort
  /** The member's folder from `muster init`, for `/muster/v1/folder`. */
  readonly folder?: FolderPort | undefined
  /** The data sources of Consul's API. */
  readonly consul?: ConsulSources
}

interface Resources extends OptionalResources {
  readonly keys: KeysHandler
  readonly streams: EventStreams
  readonly blockedQueries: BlockedQueries
}

/** The caller must still await `ready()`. */
export function buildApp(context: RouteContext, resources: Resources): FastifyInstance {
  const { keys, streams, blockedQueries, cluster, folder, consul, setLogLevel = () => {} } = resources
  return baseApp().register(async (app) => {
    enforceDeclarations(app, context)
    app.setErrorHandler((error, request, reply) => {
      if (error instanceof AccessUnconfirmed) return replyWithError(reply, unconfirmedResponse(context.member))
      if (!(error instanceof KeyApiError)) throw error
      const headers = [
        ...errorHeaders(context.member, error.index),
        ...(error.status === 401 ? denialHeaders(request.permit.caller) : []),
      ]
      replyWithError(reply, { status: error.status, headers, body: error.body })
    })
    app.register(withDisplayName(keysRoutes), { ...context, keys })
    app.register(withDisplayName(authRoutes), { ...context, prefix: '/v2/auth' })
    app.register(withDisplayName(memberRoutes), context)
    app.register(withDisplayName(statsRoutes), context)
    app.register(withDisplayName(healthRoutes), context)
    app.register(withDisplayName(debugRoutes), context)
    app.register(withDisplayName(logLevelRoutes), { setLogLevel })
    app.register(withDisplayName(changeRoutes), { ...context, streams })
    app.register(withDisplayName(statusRoutes), context)
    if (cluster !== undefined) app.register(withDisplayName(clusterReportRoutes), { cluster })
    if (folder !== undefined) app.register(withDisplayName(folderRoutes), { folder })
    app.register(withDisplayName(clientRoutes), context)
    app.register(withDisplayName(exportRoutes), context)
    app.register(withDisplayName(snapshotRoutes), context)
    app.register(withDisplayName(storeIndexRoutes), context)
    app.register(withDisplayName(currentUserRoutes), context)
    app.register(withDisplayName(accessRoutes), context)
    app.register(withDisplayName(purgeRoutes), context)
    if (consul !== undefined)
      app.register(withDisplayName(consulRoutes), { ...context, ...consul, blockedQueries, prefix: '/v1' })
    if (resources.console !== undefined) app.register(withDisplayName(consoleRoutes), resources.console)
    if (resources.legacyEndpoints)
      app.register(withDisplayName(legacyClusterRoutes), context).register(withDisplayName(moduleRoutes), context)
  })
}

/**
 * If a plugin has no display name, fastify searches all loaded modules for it, twice. In a large program that slows the start of an
 * embedded member.
 */
function withDisplayName<Plugin extends { readonly name: string }>(plugin: Plugin): Plugin {
  return Object.assign(plugin, { [Symbol.for('fastify.display-name')]: plugin.name })
}
