/**
 * Requests to one of several servers.
 *
 * Owns: fail-over, retries and their budget, time limits, bounds of answers and of what is under way, hooks. Leaves to others:
 * connections (wire), which server is next (endpoints), paths and what answers mean (keys, watch).
 *
 * A request is sent again when it surely was not applied, or when `repeatable` says that a second time does no harm. Nothing
 * else is ever sent twice.
 */

import { addAbortListener } from 'node:events'
import { backoffMs, pause } from '../../platform/backoff.ts'
import type { ClusterIdentity } from '../../platform/cluster-identity.ts'
import { ApiError, type ClientError, isRefusal, isStoreFull } from '../errors.ts'
import { Endpoints } from '../failover/endpoints.ts'
import { MEMBERS } from '../failover/fetch-identity.ts'
import { FreshSearch } from '../failover/fresh-member.ts'
import { LeaderCheck } from '../failover/leader-check.ts'
import { OwnCluster } from '../failover/own-cluster.ts'
import { RetryBudget } from '../failover/retry-budget.ts'
import { type ClientOptions, CONNECT_MS_MAX, checkMs, type Settings, settingsOf } from '../options.ts'
import { StreamSupport } from '../watch/stream-support.ts'
import { type Answer, type Ask, type Carrier, type OpenAnswer, readAll } from './carrier.ts'
import { asClientError, busyError, closedError, errorOf, isServersFault, Stranger, staleError } from './failures.ts'
import { refusalOf as tlsRefusalOf } from './tls-failures.ts'

/** A server that takes so long for a new connection has many waiting. Milliseconds. */
export const CROWDED_MS = 500
const GIVEN_WAY_MS_MAX = 30_000
/** For the question about the leader, where it is the only sign of life that polls have. */
const LOOK_MS_MAX = 4_000

/** All requests of one client. */
export class Http {
  readonly endpoints: Endpoints
  readonly settings: Settings
  /** Where polls wait. */
  readonly leaderCheck: LeaderCheck
  readonly streams: StreamSupport
  readonly cluster: OwnCluster = new OwnCluster({
    urls: () => this.endpoints.urls,
    isGiven: (url) => this.endpoints.isGiven(url),
    probe: (url, target) => this.probe(url, target, true),
    warn: (fields, message) => this.settings.logger?.warn(fields, message),
  })
  /** Called when the list of members may be another one. */
  doubtMembers = (): void => {}
  /** Asks for them now. */
  learnMembers = async (): Promise<void> => {}
  /** It is lean, and the cluster takes its renewals. */
  hasRenewed = false
  readonly #wire: Carrier
  /** A program that says how often to try has none. */
  readonly #budget: RetryBudget | undefined
  readonly #over = new AbortController()
  readonly #freshSearch = new FreshSearch(this)
  #requests = 0
  #polls = 0

  /** @throws RangeError on options that make no sense. */
  constructor(options: ClientOptions, makeWire: (settings: Settings) => Carrier) {
    this.endpoints = new Endpoints(options.endpoints, options.order ?? 'random', options.tls)
    this.settings = settingsOf(options, this.cluster)
    this.leaderCheck = new LeaderCheck(this, this.settings.leaderLookMs)
    this.streams = new StreamSupport(options.streams ?? true)
    if (options.retry?.attemptsMax === undefined) this.#budget = new RetryBudget(this.settings.lean)
    this.#wire = makeWire(this.settings)
  }

  /** Aborted when the client is closed. */
  get over(): AbortSignal {
    return this.#over.signal
  }

  /**
   * Sends a request and takes the whole answer, whatever its status below 500.
   * @throws ApiError on 5xx, but for `anyStatus`; ClientError; RangeError on a limit of time that is none; the signal's reason.
   */
  ask(ask: Ask): Promise<Answer> {
    return this.#run(ask, async (endpoint, attempt, earlier) => {
      const open = await this.#sendToFresh(endpoint, ask, attempt)
      const text = await readAll(open, ask)
      const answer = { ...open, text, reads: isRead(ask), earlier }
      if (answer.status >= 500 && ask.anyStatus !== true) throw errorOf(answer)
      return answer
    })
  }

  /**
   * Sends a GET and returns once the head of the answer is here; the body is the caller's to read or `destroy`.
   * @throws ApiError when the status is not 200; ClientError; the signal's reason.
   */
  open(ask: Ask): Promise<OpenAnswer> {
    return this.#run(ask, async (endpoint, attempt) => {
      const answer = await this.#sendToFresh(endpoint, ask, attempt)
      if (answer.status === 200) return answer
      throw errorOf({ ...answer, text: await readAll(answer, ask), reads: true, earlier: undefined })
    })
  }

  /** A GET of the client's own, which no hook hears of and which changes no choice of server. Undefined: it was not answered with 200. */
  async probe(
    endpoint: string,
    target: string,
    isAnonymous: boolean,
  ): Promise<{ readonly text: string; readonly identity: ClusterIdentity } | undefined> {
    // It may be the only way to learn of other members, so it must get past requests that hang at this one.
    const ask = { method: 'GET', target, isAnonymous, isUrgent: true } as const
    const isOnlyWay = this.settings.lean && this.endpoints.count === 1 && endpoint === this.endpoints.current
    try {
      const open = await this.#wire.send(
        endpoint,
        ask,
        isOnlyWay ? this.settings.timeoutMs : CONNECT_MS_MAX,
        this.endpoints,
      )
      const text = await readAll(open, ask)
      return open.status === 200 ? { text, identity: open.identity } : undefined
    } catch {
      return undefined
    }
  }

  /** Whether a loop should wait a failure out. A refused login ends when its file is renewed. */
  isPassing(error: ClientError): boolean {
    return (
      error.retriable ||
      (error instanceof ApiError && error.login === 'refused' && this.settings.credentials.hasLoginFile)
    )
  }

  /** Rests before a retry, and tells the hook. Ends early when the signal aborts or the client is closed. */
  async rest(ask: Pick<Ask, 'method' | 'target' | 'signal'>, failures: number, error: ClientError): Promise<void> {
    const { retry, hooks } = this.settings
    const delayMs = backoffMs(failures, retry.delayMsMax, retry.delayMsMin)
    const { method, target } = ask
    const { current } = this.endpoints
    if (hooks.retry !== undefined) {
      this.tell('retry', { method, target, endpoint: current, delayMs, attempt: failures, error })
    }
    await pause(delayMs, ask.signal, this.over)
  }

  /** Calls a hook. What it throws, or rejects with where it is async, is logged and nothing else. */
  tell<Name extends keyof Settings['hooks']>(
    name: Name,
    seen: Parameters<NonNullable<Settings['hooks'][Name]>>[0],
  ): void {
    const { hooks, logger } = this.settings
    const failed = (error: unknown): void => logger?.warn({ err: error }, `the hook ${name} of a client has thrown`)
    try {
      const hook = hooks[name] as ((told: typeof seen) => unknown) | undefined
      Promise.resolve(hook?.(seen)).catch(failed)
    } catch (error) {
      failed(error)
    }
  }

  /** Whether whoever waits should go on: what to throw, if the signal has aborted or the client is closed. */
  interruption(signal: AbortSignal | undefined): { readonly reason: unknown } | undefined {
    if (signal?.aborted === true) return { reason: signal.reason }
    return this.#over.signal.aborted ? { reason: closedError(true) } : undefined
  }

  /** A poll begins; call what this returns when it is over. @throws ClientError `MUSTER_CLIENT_BUSY`. */
  beginPoll(): () => void {
    if (this.#polls >= this.settings.watchesMax) throw busyError('watches', 'watchesMax')
    this.#polls += 1
    return () => {
      this.#polls -= 1
    }
  }

  /** See `LeaderCheckPort`. Servers before 2.0 do not say. */
  async hasLeader(endpoint: string): Promise<boolean> {
    const { status } = await this.ask({
      ...{ method: 'GET', target: '/v2/members/leader', endpoint },
      ...{ anyStatus: true, attemptsMax: 1, signal: this.over, isUrgent: true },
      timeoutMs: this.streams.works ? undefined : Math.min(LOOK_MS_MAX, this.settings.timeoutMs),
    })
    return status !== 503
  }

  /** It is lean, and an open stream tells it when the members change. So it need not ask. */
  get hearsOfMembers(): boolean {
    return this.hasRenewed && this.streams.works && this.#polls > 0
  }

  /** That server has renewed keys, so it has a leader. The next renewal shows whether it still has one. */
  renewed(endpoint: string, ttlMs: number): void {
    if (!this.settings.lean || this.#over.signal.aborted) return
    this.hasRenewed = true
    this.#wire.shed?.(this.endpoints.current)
    // Its streams say by themselves when they are stale.
    if (this.streams.works) this.leaderCheck.postpone(endpoint, ttlMs / 2)
  }

  /**
   * A watch has failed to begin. If that took long, the server is crowded, and a lean client lets renewals go first: it waits, and does not
   * leave the server, to which its renewals may have a connection already. @returns whether it did so.
   */
  async #givesWay(beganMs: number, signal?: AbortSignal): Promise<boolean> {
    if (!this.hasRenewed || performance.now() - beganMs < CROWDED_MS) return false
    await pause(Math.random() * GIVEN_WAY_MS_MAX, signal, this.over)
    return true
  }

  /** That server failed: another is asked from now on, if there is one. */
  leave(endpoint: string, error: ClientError): void {
    this.streams.doubt()
    const before = this.endpoints.current
    this.endpoints.failed(endpoint)
    // The lean clients of a member that has failed would all ask the next one in the same second.
    if (!this.hasRenewed || this.endpoints.haveAllFailed) this.doubtMembers()
    const { current } = this.endpoints
    if (before === current) return
    this.settings.logger?.debug({ from: before, to: current, err: error }, 'asking another server')
    if (this.settings.hooks.failover !== undefined) this.tell('failover', { from: before, to: current, error })
  }

  /** Ends what is under way and closes all connections. */
  async close(): Promise<void> {
    this.#over.abort()
    this.leaderCheck.close()
    this.cluster.close()
    await this.#wire.close()
  }

  async #run<T>(
    ask: Ask,
    attempt: (endpoint: string, number: number, earlier: ClientError | undefined) => Promise<T>,
  ): Promise<T> {
    if (ask.timeoutMs !== undefined) checkMs('timeoutMs', ask.timeoutMs)
    ask.signal?.throwIfAborted()
    if (this.#over.signal.aborted) throw closedError(true)
    // Only a given endpoint can say which cluster the named server has to belong to.
    if (ask.endpoint !== undefined && this.cluster.identity === undefined && !this.endpoints.isGiven(ask.endpoint))
      await this.ask({ method: 'GET', target: MEMBERS, signal: ask.signal, timeoutMs: ask.timeoutMs, attemptsMax: 2 })
    // Polls have a bound of their own.
    if (this.#requests >= this.settings.requestsMax + this.#polls) throw busyError('requests', 'requestsMax')
    this.#requests += 1
    try {
      return await this.#attempts(ask, attempt)
    } finally {
      this.#requests -= 1
    }
  }

  async #attempts<T>(
    ask: Ask,
    attempt: (endpoint: string, number: number, earlier: ClientError | undefined) => Promise<T>,
  ): Promise<T> {
    const reads = isRead(ask)
    const { retry, timeoutMs } = this.settings
    const attemptsMax = ask.attemptsMax ?? retry.attemptsMax
    const beganMs = performance.now()
    const tried: string[] = []
    let earlier: ClientError | undefined
    let refusal: ApiError | undefined
    let rests = 0
    for (let number = 1; ; number += 1) {
      const endpoint = ask.endpoint ?? this.endpoints.pick(tried)
      try {
        const answer = await attempt(endpoint, number, earlier)
        this.endpoints.worked(endpoint, ask.endpoint !== undefined)
        this.#budget?.answered()
        return answer
      } catch (thrown) {
        ask.signal?.throwIfAborted()
        if (this.#over.signal.aborted) throw closedError(reads)
        const isNeverSent =
          thrown instanceof Stranger || tlsRefusalOf(thrown) !== undefined || this.#wire.isNeverSent(thrown)
        const error = asClientError(thrown, endpoint, reads || isNeverSent, earlier)
        if (!isServersFault(error)) {
          if (error instanceof ApiError) this.endpoints.worked(endpoint, ask.endpoint !== undefined)
          throw error
        }
        if (ask.waits === true && (await this.#givesWay(beganMs, ask.signal))) throw error
        this.leave(endpoint, error)
        const mayRepeat = error.definite || reads || ask.repeatable === true || isNeverSent
        if (!mayRepeat || attemptsMax === 1 || isStoreFull(error)) throw error
        if (!error.definite) earlier ??= error
        if (error instanceof ApiError && isRefusal(error.sentence)) refusal = error
        tried.push(endpoint)
        const isAllTried = ask.endpoint !== undefined || tried.length >= this.endpoints.count
        if (!isAllTried) continue
        // A dead server that happens to be asked last must not hide what the others have told the caller to wait for.
        const verdict = isNeverSent && earlier === undefined ? (refusal ?? error) : error
        if (number >= attemptsMax) throw verdict
        // Every server was asked: from here on the time is bounded too, or a call would take many times its limit.
        if (performance.now() - beganMs > (ask.timeoutMs ?? timeoutMs)) throw verdict
        // What never reached a server has cost it nothing.
        if (!isNeverSent && this.#budget?.take() === false) throw error
        rests += 1
        await this.rest(ask, rests, error)
        ask.signal?.throwIfAborted()
        if (this.#over.signal.aborted) throw closedError(earlier === undefined)
      }
    }
  }

  /** A stale answer to a read counts only if no member is fresh. Watches look after that themselves. @throws staleError: ask again. */
  async #sendToFresh(endpoint: string, ask: Ask, attempt: number): Promise<OpenAnswer> {
    const answer = await this.#send(endpoint, ask, attempt)
    if (!answer.isStale || !isRead(ask) || ask.waits === true || ask.endpoint !== undefined) return answer
    if ((ask.attemptsMax ?? this.settings.retry.attemptsMax) === 1) return answer
    answer.body.on('error', () => {})
    if (!(await unlessAborted(this.#freshSearch.leave(endpoint), ask.signal))) return answer
    answer.body.destroy()
    throw staleError(endpoint)
  }

  async #send(endpoint: string, ask: Ask, attempt: number, mayLogInAgain = true): Promise<OpenAnswer> {
    const { credentials } = this.settings
    credentials.followToken()
    const { authorization } = credentials
    const answer = await this.#sendToOwn(endpoint, ask, attempt)
    // Only the first time: where all members are stale, reads would hop between their pasts.
    if (answer.index > 0 && this.endpoints.turnsStale(endpoint, answer.isStale))
      this.leave(endpoint, staleError(endpoint))
    if (answer.status !== 401) return answer
    if (authorization === undefined) return { ...answer, login: 'accepted' }
    if (mayLogInAgain) credentials.rereadLogin()
    if (!mayLogInAgain || credentials.authorization === authorization) return answer
    await answer.body.dump()
    return this.#send(endpoint, ask, attempt, false)
  }

  /** @throws Stranger, unless the caller has named a given endpoint. */
  async #sendToOwn(endpoint: string, ask: Ask, attempt: number): Promise<OpenAnswer> {
    const { cluster } = this
    const isChosen = ask.endpoint !== undefined && this.endpoints.isGiven(endpoint)
    if (!isChosen && cluster.isStranger(endpoint) && !(await unlessAborted(cluster.admits(endpoint), ask.signal)))
      throw new Stranger()
    const answer = await this.#sendOnce(endpoint, ask, attempt)
    if (ask.target === MEMBERS && answer.status < 500) cluster.noteMemberList(answer.identity)
    if (cluster.matches(endpoint, answer.identity) || isChosen) return answer
    answer.body.on('error', () => {})
    if (await unlessAborted(cluster.accepts(endpoint, answer.identity), ask.signal)) {
      this.doubtMembers()
      return answer
    }
    answer.body.destroy()
    throw new Stranger()
  }

  async #sendOnce(endpoint: string, ask: Ask, attempt: number): Promise<OpenAnswer> {
    const { hooks, timeoutMs } = this.settings
    if (hooks.request === undefined) return this.#wire.send(endpoint, ask, ask.timeoutMs ?? timeoutMs, this.endpoints)
    const { method, target } = ask
    const beganMs = performance.now()
    try {
      const answer = await this.#wire.send(endpoint, ask, ask.timeoutMs ?? timeoutMs, this.endpoints)
      const durationMs = performance.now() - beganMs
      this.tell('request', {
        method,
        target,
        endpoint,
        status: answer.status,
        durationMs,
        attempt,
        error: undefined,
        ...(answer.isStale && { stale: true }),
      })
      return answer
    } catch (thrown) {
      const durationMs = performance.now() - beganMs
      const error = thrown instanceof Error ? thrown : new Error(String(thrown))
      this.tell('request', { method, target, endpoint, status: 0, durationMs, attempt, error })
      throw thrown
    }
  }
}

/** False as soon as the signal aborts. */
async function unlessAborted(verdict: Promise<boolean>, signal: AbortSignal | undefined): Promise<boolean> {
  const aborted = Promise.withResolvers<boolean>()
  using _listener = signal && addAbortListener(signal, () => aborted.resolve(false))
  return await Promise.race([verdict, aborted.promise])
}

function isRead({ method }: Ask): boolean {
  return method === 'GET' || method === 'HEAD'
}
