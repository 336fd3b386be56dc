/**
 * The request layer of the client: failover, retries and their budget, timeouts, concurrency limits and hooks.
 *
 * A request is sent again only if it certainly was not applied, is a read, or is marked `repeatable`. A lean client (option `lean`) is an
 * agent that mostly renews TTLs and keeps few connections.
 */

import { isRejectedChange } from '../../api.ts'
import { backoffMs, pause } from '../../platform/backoff.ts'
import type { ClusterIdentity } from '../../platform/cluster-identity.ts'
import { ApiError, type ClientError, isStoreFull } from '../errors.ts'
import { ClusterGuard } from '../failover/cluster-guard.ts'
import { Endpoints } from '../failover/endpoints.ts'
import { MEMBERS_PATH } from '../failover/fetch-identity.ts'
import { LeaderCheck } from '../failover/leader-check.ts'
import { RetryBudget } from '../failover/retry-budget.ts'
import {
  type ClientOptions,
  type ClientSettings,
  CONNECT_MS_MAX,
  requireTimerMs,
  resolveClientSettings,
} from '../options.ts'
import { StreamSupport } from '../watch/stream-support.ts'
import { AttemptSender } from './attempt-sender.ts'
import { asClientError, busyError, closedError, errorOf, isServerFailure, OtherClusterError } from './failures.ts'
import { certificateAlertOf } from './tls-failures.ts'
import { isRead, type Request, type Response, readAll, type StreamingResponse, type Transport } from './transport.ts'

/** A server that takes this long to accept a connection is considered overloaded. */
export const SLOW_CONNECT_MS = 500
const WATCH_DELAY_MS_MAX = 30_000
/** The timeout of the leader check when it is the only way for long polls to detect a dead server. */
const LEADER_CHECK_TIMEOUT_MS = 4_000

/** Sends all requests of one client. */
export class Http {
  readonly endpoints: Endpoints
  readonly settings: ClientSettings
  /** Checks the servers at which watches wait. */
  readonly leaderCheck: LeaderCheck
  readonly streamSupport: StreamSupport
  readonly clusterGuard: ClusterGuard = new ClusterGuard({
    urls: () => this.endpoints.urls,
    isGiven: (url) => this.endpoints.isGiven(url),
    probe: (url, target) => this.probe(url, target, true),
    warn: (fields, message) => this.settings.logger?.warn(fields, message),
  })
  /** Called when the member list may have changed. Set by `EndpointSync`. */
  scheduleMemberSync = (): void => {}
  /** Fetches the members now. Set by `EndpointSync`. */
  learnMembers = async (): Promise<void> => {}
  /** Whether this is a lean client that has renewed keys successfully. */
  isRenewingLeanClient = false
  readonly #transport: Transport
  /** There is no budget if the caller has set `retry.attemptsMax`. */
  readonly #budget: RetryBudget | undefined
  readonly #shutdown = new AbortController()
  readonly #sender: AttemptSender
  #activeRequests = 0
  #activeWatches = 0

  /** @throws RangeError for invalid options. */
  constructor(options: ClientOptions, makeTransport: (settings: ClientSettings) => Transport) {
    this.endpoints = new Endpoints(options.endpoints, options.order ?? 'random', options.tls)
    this.settings = resolveClientSettings(options, this.clusterGuard)
    this.leaderCheck = new LeaderCheck(this, this.settings.leaderLookMs)
    this.streamSupport = new StreamSupport(options.streams ?? true)
    if (options.retry?.attemptsMax === undefined) this.#budget = new RetryBudget(this.settings.lean)
    this.#transport = makeTransport(this.settings)
    this.#sender = new AttemptSender(this, this.#transport)
  }

  /** Aborted when the client is closed. */
  get closed(): AbortSignal {
    return this.#shutdown.signal
  }

  /**
   * Sends a request and reads the whole response. Any status below 500 is returned.
   * @throws ApiError on 5xx, unless `anyStatus` is set; ClientError; RangeError for an invalid timeout; the signal's reason.
   */
  request(request: Request): Promise<Response> {
    return this.#run(request, async (endpoint, attempt, earlierError) => {
      const open = await this.#sender.send(endpoint, request, attempt)
      const text = await readAll(open, request)
      const response = { ...open, text, isRead: isRead(request), earlierError }
      if (response.status >= 500 && request.anyStatus !== true) throw errorOf(response)
      return response
    })
  }

  /**
   * Sends a GET, and resolves once the status and headers have arrived. The caller must read or `destroy` the body.
   * @throws ApiError if the status is not 200; ClientError; the signal's reason.
   */
  open(request: Request): Promise<StreamingResponse> {
    return this.#run(request, async (endpoint, attempt) => {
      const response = await this.#sender.send(endpoint, request, attempt)
      if (response.status === 200) return response
      throw errorOf({ ...response, text: await readAll(response, request), isRead: true, earlierError: undefined })
    })
  }

  /** An internal GET that calls no hooks and causes no failover. Returns undefined unless the status is 200. */
  async probe(
    endpoint: string,
    target: string,
    isAnonymous: boolean,
  ): Promise<{ readonly text: string; readonly identity: ClusterIdentity } | undefined> {
    // Urgent, because it may be the only way to find other members while requests to this one hang.
    const request = { method: 'GET', target, isAnonymous, isUrgent: true } as const
    const isOnlyKnownServer = this.settings.lean && this.endpoints.count === 1 && endpoint === this.endpoints.current
    try {
      const response = await this.#transport.send(
        endpoint,
        request,
        isOnlyKnownServer ? this.settings.timeoutMs : CONNECT_MS_MAX,
        this.endpoints,
      )
      const text = await readAll(response, request)
      return response.status === 200 ? { text, identity: response.identity } : undefined
    } catch {
      return undefined
    }
  }

  /** Whether a watch loop should retry after this error. A refused login counts if it can be fixed by updating its file. */
  isTransient(error: ClientError): boolean {
    return (
      error.retriable ||
      (error instanceof ApiError && error.login === 'refused' && this.settings.credentials.hasLoginFile)
    )
  }

  /** Calls the `retry` hook and waits for the backoff. Returns early if the signal aborts or the client is closed. */
  async backOff(
    request: Pick<Request, 'method' | 'target' | 'signal'>,
    failures: number,
    error: ClientError,
  ): Promise<void> {
    const { retry, hooks } = this.settings
    const delayMs = backoffMs(failures, retry.delayMsMax, retry.delayMsMin)
    const { method, target } = request
    const { current } = this.endpoints
    if (hooks.retry !== undefined) {
      this.callHook('retry', { method, target, endpoint: current, delayMs, attempt: failures, error })
    }
    await pause(delayMs, request.signal, this.closed)
  }

  /** Calls a hook. If it throws or rejects, the error is only logged. */
  callHook<Name extends keyof ClientSettings['hooks']>(
    name: Name,
    info: Parameters<NonNullable<ClientSettings['hooks'][Name]>>[0],
  ): void {
    const { hooks, logger } = this.settings
    const failed = (error: unknown): void => logger?.warn({ err: error }, `the hook ${name} of a client has thrown`)
    try {
      const hook = hooks[name] as ((argument: typeof info) => unknown) | undefined
      Promise.resolve(hook?.(info)).catch(failed)
    } catch (error) {
      failed(error)
    }
  }

  /** Returns the reason to throw if the signal has aborted or the client is closed. Otherwise undefined. */
  interruption(signal: AbortSignal | undefined): { readonly reason: unknown } | undefined {
    if (signal?.aborted === true) return { reason: signal.reason }
    return this.#shutdown.signal.aborted ? { reason: closedError(true) } : undefined
  }

  /** Counts a poll or stream against `watchesMax`. Returns a function to call when it ends. @throws ClientError `MUSTER_CLIENT_BUSY`. */
  acquireWatchSlot(): () => void {
    if (this.#activeWatches >= this.settings.watchesMax) throw busyError('watches', 'watchesMax')
    this.#activeWatches += 1
    return () => {
      this.#activeWatches -= 1
    }
  }

  /** See `LeaderCheckClient`. etcd before 2.0 lacks this endpoint, and counts as having a leader. */
  async hasLeader(endpoint: string): Promise<boolean> {
    const { status } = await this.request({
      method: 'GET',
      target: '/v2/members/leader',
      endpoint,
      anyStatus: true,
      attemptsMax: 1,
      signal: this.closed,
      isUrgent: true,
      timeoutMs: this.streamSupport.isAvailable
        ? undefined
        : Math.min(LEADER_CHECK_TIMEOUT_MS, this.settings.timeoutMs),
    })
    return status !== 503
  }

  /** Whether this is a lean client whose open stream reports membership changes, so that it need not poll for them. */
  get getsMemberEvents(): boolean {
    return this.isRenewingLeanClient && this.streamSupport.isAvailable && this.#activeWatches > 0
  }

  /** Called after a renewal. That proves that the server has a leader, and the next renewal will check it again. */
  onRenewed(endpoint: string, ttlMs: number): void {
    if (!this.settings.lean || this.#shutdown.signal.aborted) return
    this.isRenewingLeanClient = true
    this.#transport.closeSpareConnections?.(this.endpoints.current)
    // Postpone the leader check only if watches use streams, because streams report staleness themselves.
    if (this.streamSupport.isAvailable) this.leaderCheck.postpone(endpoint, ttlMs / 2)
  }

  /**
   * Called when a watch has failed to start. If that took long, the server is overloaded, and a lean client gives renewals priority: it
   * waits instead of failing over, since its renewals may already have a connection there.
   * @returns whether it waited.
   */
  async #delayWatchIfOverloaded(beganMs: number, signal?: AbortSignal): Promise<boolean> {
    if (!this.isRenewingLeanClient || performance.now() - beganMs < SLOW_CONNECT_MS) return false
    await pause(Math.random() * WATCH_DELAY_MS_MAX, signal, this.closed)
    return true
  }

  /** Records the failure of a server, and switches to another if there is one. */
  failOver(endpoint: string, error: ClientError): void {
    this.streamSupport.allowRetry()
    const before = this.endpoints.current
    this.endpoints.markFailed(endpoint)
    // Lean clients skip this sync. Otherwise all clients of a failed member would query the next one in the same second.
    if (!this.isRenewingLeanClient || this.endpoints.haveAllFailed) this.scheduleMemberSync()
    const { current } = this.endpoints
    if (before === current) return
    this.settings.logger?.debug({ from: before, to: current, err: error }, 'asking another server')
    if (this.settings.hooks.failover !== undefined) this.callHook('failover', { from: before, to: current, error })
  }

  /** Aborts the requests in progress and closes all connections. */
  async close(): Promise<void> {
    this.#shutdown.abort()
    this.leaderCheck.close()
    this.clusterGuard.close()
    await this.#transport.close()
  }

  async #run<T>(
    request: Request,
    attempt: (endpoint: string, number: number, earlierError: ClientError | undefined) => Promise<T>,
  ): Promise<T> {
    if (request.timeoutMs !== undefined) requireTimerMs('timeoutMs', request.timeoutMs)
    request.signal?.throwIfAborted()
    if (this.#shutdown.signal.aborted) throw closedError(true)
    // First learn the cluster identity from a given endpoint, so that the named server can be checked against it.
    if (
      request.endpoint !== undefined &&
      this.clusterGuard.identity === undefined &&
      !this.endpoints.isGiven(request.endpoint)
    )
      await this.request({
        method: 'GET',
        target: MEMBERS_PATH,
        signal: request.signal,
        timeoutMs: request.timeoutMs,
        attemptsMax: 2,
      })
    // Watches have their own limit, so they do not count here.
    if (this.#activeRequests >= this.settings.requestsMax + this.#activeWatches)
      throw busyError('requests', 'requestsMax')
    this.#activeRequests += 1
    try {
      return await this.#runAttempts(request, attempt)
    } finally {
      this.#activeRequests -= 1
    }
  }

  async #runAttempts<T>(
    request: Request,
    attempt: (endpoint: string, number: number, earlierError: ClientError | undefined) => Promise<T>,
  ): Promise<T> {
    const isReadOnly = isRead(request)
    const { retry, timeoutMs } = this.settings
    const attemptsMax = request.attemptsMax ?? retry.attemptsMax
    const beganMs = performance.now()
    const tried: string[] = []
    let earlierError: ClientError | undefined
    let rejection: ApiError | undefined
    let retries = 0
    for (let number = 1; ; number += 1) {
      const endpoint = request.endpoint ?? this.endpoints.pick(tried)
      try {
        const response = await attempt(endpoint, number, earlierError)
        this.endpoints.markHealthy(endpoint, request.endpoint !== undefined)
        this.#budget?.recordResponse()
        return response
      } catch (thrown) {
        request.signal?.throwIfAborted()
        if (this.#shutdown.signal.aborted) throw closedError(isReadOnly)
        const isNeverSent =
          thrown instanceof OtherClusterError ||
          certificateAlertOf(thrown) !== undefined ||
          this.#transport.isNeverSent(thrown)
        const error = asClientError(thrown, endpoint, isReadOnly || isNeverSent, earlierError)
        if (!isServerFailure(error)) {
          if (error instanceof ApiError) this.endpoints.markHealthy(endpoint, request.endpoint !== undefined)
          throw error
        }
        if (request.isWatch === true && (await this.#delayWatchIfOverloaded(beganMs, request.signal))) throw error
        this.failOver(endpoint, error)
        const mayRepeat = error.definite || isReadOnly || request.repeatable === true || isNeverSent
        if (!mayRepeat || attemptsMax === 1 || isStoreFull(error)) throw error
        if (!error.definite) earlierError ??= error
        if (error instanceof ApiError && isRejectedChange(error.condition)) rejection = error
        tried.push(endpoint)
        const isAllTried = request.endpoint !== undefined || tried.length >= this.endpoints.count
        if (!isAllTried) continue
        // If the last server was unreachable, report an earlier server's rejection instead, which is more useful to the caller.
        const outcome = isNeverSent && earlierError === undefined ? (rejection ?? error) : error
        if (number >= attemptsMax) throw outcome
        // All servers have been tried, so now limit the total time too. Otherwise a call could take many times its timeout.
        if (performance.now() - beganMs > (request.timeoutMs ?? timeoutMs)) throw outcome
        // An attempt that never reached a server does not use up the budget.
        if (!isNeverSent && this.#budget?.take() === false) throw error
        retries += 1
        await this.backOff(request, retries, error)
        request.signal?.throwIfAborted()
        if (this.#shutdown.signal.aborted) throw closedError(earlierError === undefined)
      }
    }
  }
}
