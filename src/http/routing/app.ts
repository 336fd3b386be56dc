/**
 * The fastify instance: everything but the key space.
 *
 * Owns: which plugins there are, 404, and what happens when a route throws. Leaves to others: listening (server), the raw
 * connection (request-listener), each resource (its plugin).
 */
import { AssertionError } from 'node:assert'
import type { Server } from 'node:http'
import type { FastifyInstance } from 'fastify'
import type { Cors } from '../access/cors.ts'
import type { Guard } from '../access/guard.ts'
import { changeRoutes, type SharedParts } from '../changes/routes.ts'
import { type ConsulSources, consulRoutes } from '../consul/routes.ts'
import { authRoutes } from '../etcd/auth.ts'
import { debugRoutes } from '../etcd/debug.ts'
import { healthRoutes } from '../etcd/health.ts'
import { legacyClusterRoutes } from '../etcd/legacy/cluster.ts'
import { moduleRoutes } from '../etcd/legacy/modules.ts'
import { type LocalLogLevel, logLevelRoutes } from '../etcd/log-level.ts'
import { memberRoutes } from '../etcd/members.ts'
import { statsRoutes } from '../etcd/stats.ts'
import type { Slices } from '../keys/slices.ts'
import type { HttpLimits } from '../limits.ts'
import { type ClusterPort, clusterReportRoutes } from '../muster/cluster-report.ts'
import { type ConsoleMode, consoleRoutes } from '../muster/console.ts'
import { currentUserRoutes } from '../muster/current-user.ts'
import { exportRoutes } from '../muster/export.ts'
import { snapshotRoutes } from '../muster/snapshot.ts'
import { statusRoutes } from '../muster/status.ts'
import { storeIndexRoutes } from '../muster/store-index.ts'
import type { HttpLog, MemberPort } from '../ports.ts'
import { failRequest } from '../response/internal-errors.ts'
import { sendMessage, sendNotFound } from '../response/send.ts'
import { isV3, sendNoV3 } from './no-v3.ts'
import { pathRouter } from './path-router.ts'
import type { Listener } from './request-listener.ts'

export interface AppOptions {
  readonly member: MemberPort
  readonly cors: Cors
  readonly guard: Guard
  readonly log: HttpLog
  /** muster's own version. */
  readonly version: string
  /** Where digests are made, and how many requests may wait for one. */
  readonly slices: Slices
  readonly digestsMax: number
  readonly limits: HttpLimits
  /** Changes the level of the log from now on. */
  readonly setLogLevel: (level: LocalLogLevel) => void
  /** The web console, and where its files are. */
  readonly console: { readonly mode: ConsoleMode; readonly folder: string }
  /** Tells of all members. Missing: this one tells of itself alone. */
  readonly cluster?: ClusterPort | undefined
  /** Missing: Consul's API is not served. */
  readonly consul?: ConsulSources | undefined
  /** Whether what 2.0 dropped is served. */
  readonly legacyEndpoints: boolean
  readonly shared: SharedParts
  /** Aborted when the server closes. */
  readonly closing: AbortSignal
  /** Makes the server that fastify counts as its own, around its handler. */
  readonly makeServer: (handler: Listener) => Server
}

/** Builds the instance; `ready()` has still to be awaited. */
export function buildApp(options: AppOptions): FastifyInstance {
  const { member, cors, guard, log, limits, version, slices, digestsMax, setLogLevel } = options
  const app = pathRouter(options.makeServer)
  app.setNotFoundHandler((request, reply) => {
    reply.hijack()
    const answer = isV3(request.url) ? sendNoV3 : sendNotFound
    answer(reply.raw, cors.pairs(request.raw))
  })
  app.setErrorHandler((error, request, reply) => {
    log.error({ err: error, url: request.url }, 'a route failed')
    reply.hijack()
    sendMessage(reply.raw, 500, cors.pairs(request.raw), [], 'Internal Server Error')
  })
  // Routes answer on the raw response: what they throw after they took it is nothing to fastify.
  app.addHook('onRoute', (route) => {
    const { handler } = route
    route.handler = function serve(request, reply) {
      try {
        handler.call(this, request, reply)
      } catch (error) {
        if (error instanceof AssertionError) setImmediate(rethrow, error)
        else failRequest(reply.raw, error)
      }
    }
  })
  app.register(authRoutes, { member, cors, guard, slices, limits })
  app.register(currentUserRoutes, { cors, guard })
  app.register(memberRoutes, { member, cors, guard })
  app.register(statsRoutes, { member, cors })
  app.register(healthRoutes, { member, cors })
  app.register(debugRoutes, { member, cors })
  app.register(logLevelRoutes, { cors, setLogLevel })
  if (options.legacyEndpoints) {
    app.register(legacyClusterRoutes, { member, cors, guard })
    app.register(moduleRoutes, { member, cors, guard, limits, closing: options.closing })
  }
  app.register(consoleRoutes, { cors, ...options.console })
  app.register(statusRoutes, { member, cors, version, slices, digestsMax })
  app.register(exportRoutes, { member, cors, guard, slices, limits })
  app.register(snapshotRoutes, { member, cors, guard, limits, log })
  app.register(storeIndexRoutes, { member, cors, guard })
  app.register(changeRoutes, { member, cors, guard, slices, limits, ...options.shared })
  if (options.cluster !== undefined) app.register(clusterReportRoutes, { cluster: options.cluster, cors, guard })
  if (options.consul !== undefined) {
    const { inFlight } = options.shared
    app.register(consulRoutes, { member, cors, guard, slices, limits, version, inFlight, ...options.consul })
  }
  return app
}

/** Out of fastify, which catches everything: broken invariants end the process. */
function rethrow(error: AssertionError): never {
  throw error
}
