/**
 * What a member answers while it loads its data or waits for the others: that it does, and why.
 *
 * Owns: these answers, and their listeners until the member's own server takes them over. Leaves to others: when it is worth listening
 * early, and what is told (`server/start/loading.ts`).
 *
 * Keys are refused as during an election (500 with 301), which libraries for etcd take for something that passes: the Go client goes on with
 * the next member, Patroni tries again. Each connection ends with its answer, so that nobody stays with a member that does not serve.
 */

import type { IncomingMessage, ServerResponse } from 'node:http'
import { ERRORS, ErrorCode } from '../api.ts'
import type { Log } from '../platform/logger.ts'
import { onlyHosts } from './access/host-whitelist.ts'
import { metricsOnly } from './access/metrics-only.ts'
import { Listeners, type MakeSecureServer } from './connections/listeners.ts'
import { VERSION } from './etcd/health.ts'
import { HTTP_LIMITS, type HttpLimits } from './limits.ts'
import { sendEarly } from './response/send.ts'

/** How far a member is that does not serve yet. */
export interface Loading {
  readonly phase: 'reading' | 'joining' | 'catchingUp'
  /** Rows of its data that were read. */
  readonly rows: number
  /** Of all of them, from 0 to 1. */
  readonly share: number
  /** The same for people, with what it waits for. Any client may read it, without a login. */
  readonly sentence: string
}

/** A member that has read its data and finds no majority. It may be the only one that is left, so an operator can look at it. */
export interface Stranded {
  /** The fields of `/muster/v1/status` that say who it is and how far its data go. */
  status(): object
  /** Its own server, for `/muster/v1/snapshot`. */
  answer(request: IncomingMessage, response: ServerResponse): void
}

export interface LoadingServerOptions {
  readonly log: Log
  readonly limits: Partial<HttpLimits>
  readonly hostWhitelist: readonly string[]
  readonly ownNames?: readonly string[]
  readonly makeSecureServer: MakeSecureServer | undefined
  readonly name: string
  /** muster's own version. */
  readonly version: string
  readonly loading: () => Loading
  readonly stranded?: () => Stranded | undefined
}

const JSON_TYPE = ['Content-Type', 'application/json']
const TEXT = ['Content-Type', 'text/plain; version=0.0.4; charset=utf-8']

/** Serves in the place of a member. */
export class LoadingServer {
  readonly clients: Listeners
  /** Where only metrics and health will be served. */
  readonly metrics: Listeners

  constructor(options: LoadingServerOptions) {
    const limits = { ...HTTP_LIMITS, ...options.limits }
    const answer = (request: IncomingMessage, response: ServerResponse): void => {
      const stranded = options.stranded?.()
      if (stranded !== undefined && request.url?.split('?', 1)[0] === '/muster/v1/snapshot') {
        response.shouldKeepAlive = false
        stranded.answer(request, response)
        return
      }
      const { status, pairs, body } = answerTo(request.url ?? '/', options)
      sendEarly(response, status, pairs, request.method === 'HEAD' ? '' : body)
    }
    const { log, makeSecureServer } = options
    const parts = {
      log,
      makeSecureServer,
      listener: onlyHosts(options.hostWhitelist, answer, { ownNames: options.ownNames }),
    }
    this.clients = new Listeners({ ...parts, limits })
    this.metrics = new Listeners({
      ...parts,
      limits: { ...limits, connectionsMax: limits.metricsConnectionsMax },
      listener: metricsOnly(parts.listener),
    })
  }

  /** Ends what nobody has taken over. */
  async close(): Promise<void> {
    await Promise.all([this.clients.close(0), this.metrics.close(0)])
  }
}

function answerTo(
  url: string,
  { name, version, loading, stranded }: LoadingServerOptions,
): { readonly status: number; readonly pairs: readonly string[]; readonly body: string } {
  const { phase, rows, share, sentence } = loading()
  const cause = `this member does not serve yet: ${sentence}`
  switch (url.split('?', 1)[0]) {
    case '/version':
      return { status: 200, pairs: JSON_TYPE, body: VERSION }
    case '/health':
      return { status: 503, pairs: JSON_TYPE, body: `${JSON.stringify({ health: 'false', reason: 'LOADING' })}\n` }
    case '/muster/v1/status': {
      const status = {
        version,
        member: { name },
        ...stranded?.()?.status(),
        role: 'loading',
        loading: { phase, rows, share },
        // Clients show this field of any error response.
        message: cause,
      }
      return { status: 503, pairs: [...JSON_TYPE, 'X-Muster-Version', version], body: `${JSON.stringify(status)}\n` }
    }
    case '/metrics': {
      const help = '# HELP muster_loading_ratio How much of its data this member has read, while it does not serve yet.'
      return {
        status: 200,
        pairs: TEXT,
        body: `${help}\n# TYPE muster_loading_ratio gauge\nmuster_loading_ratio ${share}\n`,
      }
    }
    default: {
      const code = ErrorCode.leaderElection
      const { status, message } = ERRORS[code]
      const error = { errorCode: code, message, cause, index: 0 }
      return { status, pairs: JSON_TYPE, body: `${JSON.stringify(error)}\n` }
    }
  }
}
