/** The fastify instance of a member: which plugins there are. */

import type { FastifyInstance } from 'fastify'
import { denialPairs } from '../access/denial.ts'
import type { EventStreams } from '../changes/event-streams.ts'
import { changeRoutes } from '../changes/routes.ts'
import { clientRoutes } from '../clients/routes.ts'
import type { ConsulSources } from '../consul/ports.ts'
import { consulRoutes } from '../consul/routes.ts'
import type { Waiters } from '../consul/waiters.ts'
import { authRoutes } from '../etcd/auth.ts'
import { debugRoutes } from '../etcd/debug.ts'
import { healthRoutes } from '../etcd/health.ts'
import { legacyClusterRoutes } from '../etcd/legacy/cluster.ts'
import { moduleRoutes } from '../etcd/legacy/modules.ts'
import { type LocalLogLevel, logLevelRoutes } from '../etcd/log-level.ts'
import { memberRoutes } from '../etcd/members.ts'
import { statsRoutes } from '../etcd/stats.ts'
import type { KeysHandler } from '../keys/handler.ts'
import { Refused } from '../keys/refused.ts'
import { errorPairs, unconfirmedAnswer } from '../keys/reply.ts'
import { keysRoutes } from '../keys/routes.ts'
import { accessRoutes } from '../muster/access-routes.ts'
import { type ClusterPort, clusterReportRoutes } from '../muster/cluster-report.ts'
import { type ConsoleMode, consoleRoutes } from '../muster/console.ts'
import { currentUserRoutes } from '../muster/current-user.ts'
import { exportRoutes } from '../muster/export.ts'
import { purgeRoutes } from '../muster/purge.ts'
import { snapshotRoutes } from '../muster/snapshot.ts'
import { statusRoutes } from '../muster/status.ts'
import { storeIndexRoutes } from '../muster/store-index.ts'
import { baseApp } from './base-app.ts'
import type { RouteContext } from './context.ts'
import { enforceDeclarations } from './declarations.ts'
import { AccessUnconfirmed } from './errors.ts'
import { replyWithError } from './reply.ts'

/** The resources that a server may do without. */
export interface OptionalResources {
  /** Changes the level of the log: what `/config/local/log` asks for. */
  readonly setLogLevel?: (level: LocalLogLevel) => void
  /** Whether the endpoints of etcd 0.4 are served that 2.0 dropped. */
  readonly legacyEndpoints?: boolean
  /** The web console, and where its files are. */
  readonly console?: { readonly mode: ConsoleMode; readonly folder: string }
  /** Tells of all members. */
  readonly cluster?: ClusterPort
  /** What Consul's API is answered from. */
  readonly consul?: ConsulSources
}

interface Resources extends OptionalResources {
  readonly keys: KeysHandler
  readonly streams: EventStreams
  readonly waiters: Waiters
}

/** `ready()` has still to be awaited. */
export function buildApp(context: RouteContext, resources: Resources): FastifyInstance {
  const { keys, streams, waiters, cluster, consul, setLogLevel = () => {} } = resources
  return baseApp().register(async (app) => {
    enforceDeclarations(app, context)
    app.setErrorHandler((error, request, reply) => {
      if (error instanceof AccessUnconfirmed) return replyWithError(reply, unconfirmedAnswer(context.member))
      if (!(error instanceof Refused)) throw error
      const pairs = [
        ...errorPairs(context.member, error.index),
        ...(error.status === 401 ? denialPairs(request.permit.caller) : []),
      ]
      replyWithError(reply, { status: error.status, pairs, body: error.body })
    })
    app.register(named(keysRoutes), { ...context, keys })
    app.register(named(authRoutes), { ...context, prefix: '/v2/auth' })
    app.register(named(memberRoutes), context)
    app.register(named(statsRoutes), context)
    app.register(named(healthRoutes), context)
    app.register(named(debugRoutes), context)
    app.register(named(logLevelRoutes), { setLogLevel })
    app.register(named(changeRoutes), { ...context, streams })
    app.register(named(statusRoutes), context)
    if (cluster !== undefined) app.register(named(clusterReportRoutes), { cluster })
    app.register(named(clientRoutes), context)
    app.register(named(exportRoutes), context)
    app.register(named(snapshotRoutes), context)
    app.register(named(storeIndexRoutes), context)
    app.register(named(currentUserRoutes), context)
    app.register(named(accessRoutes), context)
    app.register(named(purgeRoutes), context)
    if (consul !== undefined) app.register(named(consulRoutes), { ...context, ...consul, waiters, prefix: '/v1' })
    if (resources.console !== undefined) app.register(named(consoleRoutes), resources.console)
    if (resources.legacyEndpoints)
      app.register(named(legacyClusterRoutes), context).register(named(moduleRoutes), context)
  })
}

/** fastify searches all loaded modules for a plugin without this name, twice. In a large program that slows the start of an embedded member. */
function named<Plugin extends { readonly name: string }>(plugin: Plugin): Plugin {
  return Object.assign(plugin, { [Symbol.for('fastify.display-name')]: plugin.name })
}
