/**
 * The HTTP server that runs while a member loads its data or waits for other members. It reports the loading progress until the main server
 * takes over its listeners. `server/start/startup-progress.ts` decides when to start it and supplies the progress.
 *
 * Key requests fail as they do during an election (500 with error 301), which etcd client libraries treat as temporary: the Go client moves
 * on to the next member, and Patroni retries. Each connection is closed after its response, so that no client stays attached to a member
 * that is not serving.
 *
 * It serves the console too, because an operator needs that most when a member does not come back.
 */

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { FastifyInstance } from 'fastify'
import { ERRORS, ErrorCode } from '../api.ts'
import type { Log } from '../platform/logger.ts'
import { withHostCheck } from './access/host-whitelist.ts'
import { metricsOnly } from './access/metrics-only.ts'
import { Listeners, type MakeSecureServer } from './connections/listeners.ts'
import { VERSION_BODY } from './etcd/health.ts'
import { HTTP_LIMITS, type HttpLimits } from './limits.ts'
import { type ConsoleRoutesOptions, consoleRoutes, isConsoleRequest } from './muster/console.ts'
import { FOLDER_GENERATION_PATH } from './muster/folder.ts'
import { sendAndClose } from './response/send.ts'
import { baseApp } from './routing/base-app.ts'

/** The startup progress of a member that is not serving yet. */
export interface LoadingProgress {
  readonly phase: 'reading' | 'joining' | 'catchingUp'
  /** The number of data rows read so far. */
  readonly rows: number
  /** The fraction of rows read, from 0 to 1. */
  readonly share: number
  /** A human-readable description of the progress and of what the member is waiting for. It is shown to unauthenticated clients too. */
  readonly message: string
}

/** A member that has loaded its data but cannot reach a quorum. It may be the only survivor, so operators can inspect it and back it up. */
export interface QuorumlessMember {
  /** Returns the fields of `/muster/v1/status` that identify the member and show how recent its data is. */
  status(): object
  /** Whether the member's own copy of the users can decide who may see the cluster's report. */
  canCheckLogins(): boolean
  /** Passes a request to the member's main server, which checks the caller's access as usual. */
  handleRequest(request: IncomingMessage, response: ServerResponse): void
}

export interface LoadingServerOptions {
  readonly log: Log
  readonly limits: Partial<HttpLimits>
  readonly hostWhitelist: readonly string[]
  /** This server's host names, in addition to IP addresses, `localhost` and the machine's host name. */
  readonly ownNames?: readonly string[]
  readonly makeSecureServer: MakeSecureServer | undefined
  /** The member's name. */
  readonly name: string
  /** muster's own version. */
  readonly version: string
  readonly console?: ConsoleRoutesOptions
  readonly getProgress: () => LoadingProgress
  /** Returns the member if it has loaded its data but cannot reach a quorum. */
  readonly quorumlessMember?: () => QuorumlessMember | undefined
}

/** What the console's first page reads: the members, and the login that they may require. None of these needs a quorum. */
const CLUSTER_PAGE_PATHS = ['/muster/v1/cluster', '/muster/v1/user', '/v2/auth/enable']

const JSON_HEADERS = ['Content-Type', 'application/json']
const METRICS_HEADERS = ['Content-Type', 'text/plain; version=0.0.4; charset=utf-8']

/** Stands in for the member's main server during startup. */
export class LoadingServer {
  readonly clients: Listeners
  /** The listeners that serve only metrics and health. */
  readonly metrics: Listeners

  constructor(options: LoadingServerOptions) {
    const limits = { ...HTTP_LIMITS, ...options.limits }
    let consoleApp: FastifyInstance | undefined
    const handleRequest = (request: IncomingMessage, response: ServerResponse): void => {
      const quorumlessMember = options.quorumlessMember?.()
      if (quorumlessMember !== undefined && isServedWithoutQuorum(request, quorumlessMember)) {
        response.shouldKeepAlive = false
        quorumlessMember.handleRequest(request, response)
      } else if (options.console !== undefined && options.console.mode !== 'off' && isConsoleRequest(request)) {
        response.shouldKeepAlive = false
        consoleApp ??= baseApp().register(consoleRoutes, options.console)
        void consoleApp.ready().then(() => consoleApp?.routing(request, response))
      } else {
        const { status, headers, body } = responseFor(request.url ?? '/', options)
        sendAndClose(response, status, headers, request.method === 'HEAD' ? '' : body)
      }
    }
    const { log, makeSecureServer } = options
    const sharedOptions = {
      log,
      makeSecureServer,
      listener: withHostCheck(options.hostWhitelist, handleRequest, { ownNames: options.ownNames }),
    }
    this.clients = new Listeners({ ...sharedOptions, limits })
    this.metrics = new Listeners({
      ...sharedOptions,
      limits: { ...limits, connectionsMax: limits.metricsConnectionsMax },
      listener: metricsOnly(sharedOptions.listener),
    })
  }

  /** Closes the listeners that have not been taken over. */
  async close(): Promise<void> {
    await Promise.all([this.clients.close(0), this.metrics.close(0)])
  }
}

function isServedWithoutQuorum({ method, url = '' }: IncomingMessage, member: QuorumlessMember): boolean {
  const [path = ''] = url.split('?', 1)
  if (path === '/muster/v1/snapshot' || path === FOLDER_GENERATION_PATH) return true
  return method === 'GET' && CLUSTER_PAGE_PATHS.includes(path) && member.canCheckLogins()
}

function responseFor(
  url: string,
  { name, version, getProgress, quorumlessMember }: LoadingServerOptions,
): { readonly status: number; readonly headers: readonly string[]; readonly body: string } {
  const { phase, rows, share, message } = getProgress()
  const cause = `this member does not serve yet: ${message}`
  switch (url.split('?', 1)[0]) {
    case '/version':
      return { status: 200, headers: JSON_HEADERS, body: VERSION_BODY }
    case '/health':
      return { status: 503, headers: JSON_HEADERS, body: `${JSON.stringify({ health: 'false', reason: 'LOADING' })}\n` }
    case '/muster/v1/status': {
      const status = {
        version,
        member: { name },
        ...quorumlessMember?.()?.status(),
        role: 'loading',
        loading: { phase, rows, share },
        // Clients show this field of any error response.
        message: cause,
      }
      return {
        status: 503,
        headers: [...JSON_HEADERS, 'X-Muster-Version', version],
        body: `${JSON.stringify(status)}\n`,
      }
    }
    case '/metrics': {
      const help = '# HELP muster_loading_ratio How much of its data this member has read, while it does not serve yet.'
      return {
        status: 200,
        headers: METRICS_HEADERS,
        body: `${help}\n# TYPE muster_loading_ratio gauge\nmuster_loading_ratio ${share}\n`,
      }
    }
    default: {
      const code = ErrorCode.leaderElection
      const { status, message } = ERRORS[code]
      const error = { errorCode: code, message, cause, index: 0 }
      return { status, headers: JSON_HEADERS, body: `${JSON.stringify(error)}\n` }
    }
  }
}
