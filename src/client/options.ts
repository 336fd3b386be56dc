/**
 * The client's options, with their defaults and validation.
 */

import type { Duplex } from 'node:stream'
import type { Log } from '../platform/logger.ts'
import { TIMER_MS_MAX } from '../platform/sleeper.ts'
import type { ConnectionGuard } from './failover/cluster-guard.ts'
import { readConnectionFile } from './transport/connection-file.ts'
import { ClientCredentials, type ClientLogin, type ClientTls } from './transport/credentials.ts'

/** The connect timeout, after which the client tries the next server. */
export const CONNECT_MS_MAX = 3_000
/** Longer than a member's own request timeout (7 s by default). */
const TIMEOUT_MS_DEFAULT = 10_000
const LEADER_CHECK_MS_DEFAULT = 5_000
const SYNC_MS_DEFAULT = 30_000
const CONNECTIONS_DEFAULT = 64
const REQUESTS_MAX_DEFAULT = 10_000
const WATCHES_MAX_DEFAULT = 1_000
const RETRY_DEFAULT: Retry = { attemptsMax: 6, delayMsMin: 50, delayMsMax: 2_000 }

/**
 * Opens a custom connection to a server.
 * @param origin The server's scheme and host, and its port unless that is the scheme's default.
 * @returns a duplex stream with any TLS already set up, or undefined for a normal connection.
 * @throws Error if the server cannot be reached.
 */
export type Connect = (origin: string) => Duplex | undefined

/** The number of attempts for a call, and the backoff between them. */
export interface Retry {
  /** Attempts for one call, including the first. Unless this is 1, every server is tried once in any case. Default: 6. */
  readonly attemptsMax: number
  /** The first backoff. It doubles each time, and jitter shortens it by up to half. Default: 50. */
  readonly delayMsMin: number
  /** The longest backoff. Default: 2,000. */
  readonly delayMsMax: number
}

/** A logger such as pino or `console`. */
export type ClientLogger = Pick<Log, 'debug' | 'warn'>

/** The argument of the `request` hook: one request and its outcome. */
export interface RequestSeen {
  readonly method: string
  /** Path and query. */
  readonly target: string
  readonly endpoint: string
  /** The HTTP status, or 0 if there was no response. */
  readonly status: number
  /** The time until the response's status and headers arrived. */
  readonly durationMs: number
  /** The attempt number within the call, starting at 1. */
  readonly attempt: number
  readonly error: Error | undefined
  /** The server marked its data as possibly stale. */
  readonly stale?: true
}

/** The argument of the `retry` hook: a call or a watch request will be retried after a backoff. */
export interface RetrySeen {
  readonly method: string
  readonly target: string
  readonly endpoint: string
  readonly delayMs: number
  /** The number of consecutive failures. */
  readonly attempt: number
  readonly error: Error
}

/** The argument of the `failover` hook: the client has switched to another server. */
export interface FailoverSeen {
  readonly from: string
  readonly to: string
  readonly error: Error
}

/** The argument of the `watchLag` hook: how far an event of a watch is behind the server. */
export interface WatchLagSeen {
  readonly path: string
  /** Index of the event. */
  readonly index: number
  /** The server's store index at the time of its response, minus the event's index. Most of those changes concern other keys. */
  readonly behind: number
}

/** Callbacks for metrics and traces. They should be quick. Their errors are logged and otherwise ignored. */
export interface ClientHooks {
  readonly request?: (info: RequestSeen) => void
  readonly retry?: (info: RetrySeen) => void
  readonly failover?: (info: FailoverSeen) => void
  readonly watchLag?: (info: WatchLagSeen) => void
}

export interface ClientOptions {
  /** Client URLs of one cluster, or `host:port`. That means https if `tls` names a CA or a certificate, and otherwise http. */
  readonly endpoints: readonly string[]
  /** The order in which endpoints are tried. Default: `random`, which spreads clients over the members. */
  readonly order?: 'random' | 'given'
  /** The credentials. A string is `USER:PASSWORD`. */
  readonly auth?: ClientLogin
  readonly tls?: ClientTls
  /** Opens connections by other means than TCP, such as a tunnel. */
  readonly connect?: Connect
  /** The timeout for a response, or for its next byte. Default: 10 s. */
  readonly timeoutMs?: number
  readonly retry?: Partial<Retry>
  /**
   * How often to fetch the members and add their URLs to the endpoints. With 0, only `sync()` does that. By default it happens every 30 s
   * and after a change, and a URL is added only once it has responded. In any case, such a URL gets requests only if it leads to the same
   * cluster.
   */
  readonly syncMs?: number
  /**
   * Returns further endpoints, for example from SRV records, which count as given. Called at each sync. If it rejects, its last result
   * stays.
   */
  readonly findEndpoints?: () => Promise<readonly string[]>
  /**
   * How often watches check that their server has a leader, and move to another if not. A partitioned server receives no changes. Default:
   * 5 s. 0 disables the check.
   */
  readonly leaderLookMs?: number
  /** Connections to each server, not counting watches. Further requests wait. Default: 64. */
  readonly connectionsMax?: number
  /**
   * For a client that mostly calls `renew`, as thousands of agents do. Such a "lean" client keeps as few connections as it can: after each
   * renewal it closes spare ones, unless it is busy. It also returns to the member that it first chose once that is back, so that such
   * clients stay spread after a rolling restart.
   */
  readonly lean?: boolean
  /** Calls in progress. One more fails with `MUSTER_CLIENT_BUSY`. Default: 10,000. */
  readonly requestsMax?: number
  /** Watches in progress, each with its own connection. One more fails with `MUSTER_CLIENT_BUSY`. Default: 1,000. */
  readonly watchesMax?: number
  /** False makes watches use long polls on muster too, for a proxy that buffers streams. A view may then show a partial transaction. */
  readonly streams?: boolean
  readonly logger?: ClientLogger
  readonly hooks?: ClientHooks
}

/** Returns the options from a connection file. The client picks up later changes to the file. @throws RangeError */
export function fromConnectionFile(connectionFile: string): ClientOptions {
  return {
    endpoints: readConnectionFile(connectionFile).endpoints,
    findEndpoints: async () => readConnectionFile(connectionFile).endpoints,
    tls: { connectionFile },
    auth: { connectionFile },
  }
}

/** The client's options with all defaults applied. */
export interface ClientSettings {
  readonly credentials: ClientCredentials
  readonly connectionGuard: ConnectionGuard
  readonly connect: Connect
  readonly timeoutMs: number
  readonly retry: Retry
  readonly syncMs: number
  readonly leaderLookMs: number
  readonly connectionsMax: number
  readonly lean: boolean
  readonly requestsMax: number
  readonly watchesMax: number
  readonly logger: ClientLogger | undefined
  readonly hooks: ClientHooks
}

/** Validates all options except the endpoints, and applies the defaults. @throws RangeError for an invalid option. */
export function resolveClientSettings(options: ClientOptions, connectionGuard: ConnectionGuard): ClientSettings {
  const { retry, logger, hooks = {} } = options
  return {
    credentials: new ClientCredentials(options),
    connectionGuard,
    connect: options.connect ?? (() => undefined),
    timeoutMs: integerOption('timeoutMs', options.timeoutMs, TIMEOUT_MS_DEFAULT, 1, TIMER_MS_MAX),
    retry: {
      attemptsMax: integerOption('retry.attemptsMax', retry?.attemptsMax, RETRY_DEFAULT.attemptsMax, 1),
      delayMsMin: integerOption('retry.delayMsMin', retry?.delayMsMin, RETRY_DEFAULT.delayMsMin, 1, TIMER_MS_MAX),
      delayMsMax: integerOption('retry.delayMsMax', retry?.delayMsMax, RETRY_DEFAULT.delayMsMax, 1, TIMER_MS_MAX),
    },
    syncMs: integerOption(
      'syncMs',
      options.syncMs,
      options.connect === undefined ? SYNC_MS_DEFAULT : 0,
      0,
      TIMER_MS_MAX,
    ),
    leaderLookMs: integerOption('leaderLookMs', options.leaderLookMs, LEADER_CHECK_MS_DEFAULT, 0, TIMER_MS_MAX),
    connectionsMax: integerOption('connectionsMax', options.connectionsMax, CONNECTIONS_DEFAULT, 1),
    lean: options.lean ?? false,
    requestsMax: integerOption('requestsMax', options.requestsMax, REQUESTS_MAX_DEFAULT, 1),
    watchesMax: integerOption('watchesMax', options.watchesMax, WATCHES_MAX_DEFAULT, 1),
    logger,
    hooks,
  }
}

/** @throws RangeError unless `ms` is a valid timer delay. Node.js would fire such a timer immediately. */
export function requireTimerMs(name: string, ms: number): void {
  if (!(ms > 0 && ms <= TIMER_MS_MAX))
    throw new RangeError(`${name} is ${ms}: expected up to ${TIMER_MS_MAX}, more than 0`)
}

function integerOption(name: string, given: number | undefined, fallback: number, min: number, max = Infinity): number {
  const number = given ?? fallback
  if (Number.isSafeInteger(number) && number >= min && number <= max) return number
  const bounds = max === Infinity ? `from ${min} on` : `from ${min} to ${max}`
  throw new RangeError(`${name} is ${number}: expected a whole number ${bounds}`)
}
