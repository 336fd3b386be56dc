/**
 * The cluster connection of the etcdctl-compatible commands. It syncs the endpoints from the member list, applies both timeouts, words
 * errors as etcdctl does, and prints the curl commands of `--debug`. Connections and TLS are handled by the client library.
 *
 * There are two differences from etcdctl. A write is never sent to a second server if the first may have received it. And if the advertised
 * URLs are unreachable or lead to another cluster, the given endpoints are used.
 */

import process from 'node:process'
import { ApiError, ClientError } from '../../../src/client/errors.ts'
import { failoverUrls } from '../../../src/client/failover/cluster-guard.ts'
import { EndpointSelector, shuffled } from '../../../src/client/failover/endpoint-selector.ts'
import { findFreshMember } from '../../../src/client/failover/fresh-member.ts'
import type { ClientOptions } from '../../../src/client/options.ts'
import { errorOf } from '../../../src/client/transport/failures.ts'
import { Http } from '../../../src/client/transport/http.ts'
import { NodeHttpTransport } from '../../../src/client/transport/node-http-transport.ts'
import {
  certificateAlertOf,
  describeTlsFailure,
  isPlaintextServer,
  isUnknownCa,
} from '../../../src/client/transport/tls-failures.ts'
import { printable } from '../../../src/platform/printable.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import { type ConnectionFlags, resolveClientOptions } from '../cli/connection.ts'
import { AdvertisedUrlFilter } from '../cli/endpoints.ts'
import { hintLine, httpsHint, setHintContext } from '../cli/hints.ts'
import { reportStale } from '../cli/stale.ts'
import { NotReadyError } from '../cluster/retry.ts'
import {
  ClusterFailed,
  CommandFailed,
  ETCDCTL_EXIT,
  INVALID_JSON_MESSAGE,
  keyCommandError,
  RequestFailed,
} from './failures.ts'

const TIMEOUT_MS_DEFAULT = 2_000
const TOTAL_TIMEOUT_MS_DEFAULT = 5_000
/** The longest delay that a timer supports, about 24 days. */
const NO_LIMIT_MS = 2 ** 31 - 1
const PASSWORD_FIELD = /"password":"(?:[^"\\]|\\.)*"/

export interface EtcdctlRequest {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE'
  /** Path and query. */
  readonly target: string
  /** A URL-encoded form, or JSON. */
  readonly body?: string
  readonly json?: boolean
  /** The request waits for an event, so no timeout applies. */
  readonly isLongPoll?: boolean
  /** etcdctl sends this request to one server only, and reports its failure in a short form. */
  readonly usesShortError?: boolean
}

/** A response with a status below 500. */
export interface EtcdctlResponse {
  readonly status: number
  /** `X-Etcd-Index`. */
  readonly index: number
  readonly text: string
  /** The reason why the member denied access, used in the hint for a 401 response. */
  readonly denial?: string | undefined
  /** The member reported that its data may be stale, and no up-to-date member was found. */
  readonly isStale: boolean
}

/** A member as `/v2/members` lists it. */
export interface EtcdctlMember {
  readonly id: string
  readonly name: string
  readonly peerURLs: readonly string[]
  readonly clientURLs: readonly string[]
}

/** The JSON form of a member. Go writes a nil slice as null. */
interface EtcdctlMemberJson extends Omit<EtcdctlMember, 'peerURLs' | 'clientURLs'> {
  readonly peerURLs?: readonly string[] | null
  readonly clientURLs?: readonly string[] | null
}

/** The connection of one command. Close it at the end, or bind it with `await using`. */
export class EtcdctlCluster {
  readonly options: ClientOptions
  readonly debug: boolean
  readonly #flags: ConnectionFlags
  readonly #http: Http
  readonly #timeoutMs: number
  readonly #totalTimeoutMs: number
  readonly #givenEndpoints: readonly string[]
  readonly #urlFilter: AdvertisedUrlFilter
  #selector: EndpointSelector

  private constructor(flags: ConnectionFlags, options: ClientOptions) {
    this.options = options
    this.#flags = flags
    this.debug = flags.debug === true
    this.#http = new Http({ ...options, retry: { attemptsMax: 1 } }, (settings) => new NodeHttpTransport(settings))
    this.#timeoutMs = clampTimerMs(flags.timeout ?? TIMEOUT_MS_DEFAULT) || NO_LIMIT_MS
    this.#totalTimeoutMs = clampTimerMs(flags.totalTimeout ?? TOTAL_TIMEOUT_MS_DEFAULT)
    this.#givenEndpoints = shuffled(this.#http.endpoints.urls)
    this.#urlFilter = new AdvertisedUrlFilter(this.#givenEndpoints)
    this.#selector = new EndpointSelector(this.#givenEndpoints)
  }

  /**
   * Resolves the endpoints. @param sync Whether to fetch the members' advertised URLs. `--no-sync` overrides it.
   * @throws CommandFailed when the flags name no usable endpoint, or none can be reached.
   */
  static async open(flags: ConnectionFlags, sync = true): Promise<EtcdctlCluster> {
    let cluster: EtcdctlCluster
    try {
      cluster = new EtcdctlCluster(flags, await resolveClientOptions(flags, process.stdout))
    } catch (error) {
      if (!(error instanceof Error) || error instanceof TypeError) throw error
      throw new CommandFailed(ETCDCTL_EXIT.error, error.message)
    }
    if (sync && flags.sync !== false) await cluster.#syncEndpoints()
    cluster.debugLog(`Cluster-Endpoints: ${cluster.endpoints.join(', ')}`)
    return cluster
  }

  /** The endpoints in use. */
  get endpoints(): readonly string[] {
    return this.#selector.all
  }

  /** Whether members have advertised URLs that were not given. */
  get hasAdvertisedUrls(): boolean {
    return this.endpoints.some((url) => !this.#givenEndpoints.includes(url))
  }

  /** Prints a line if `--debug` is set. */
  debugLog(line: string): void {
    if (this.debug) process.stderr.write(`${printable(line)}\n`)
  }

  /** Lists the members. @throws ClusterFailed or RequestFailed. */
  async members(): Promise<readonly EtcdctlMember[]> {
    const { status, text } = await this.send({ method: 'GET', target: '/v2/members' })
    if (status !== 200) throw new RequestFailed(`unexpected status code ${status}`)
    const { members } = parseJson(text) as { readonly members?: readonly EtcdctlMemberJson[] | null }
    return (members ?? []).map((member) => ({
      ...member,
      peerURLs: member.peerURLs ?? [],
      clientURLs: member.clientURLs ?? [],
    }))
  }

  /** Whether an advertised URL may be used. See `AdvertisedUrlFilter`. */
  allowsUrl(url: string): boolean {
    return this.#urlFilter.allows(url)
  }

  /** Returns whether the member at a URL reports itself healthy, or why the request failed. */
  async health(url: string): Promise<{ readonly isHealthy: boolean; readonly failure: string | undefined }> {
    try {
      const { text } = await this.#sendTo(url, { method: 'GET', target: '/health' }, undefined)
      const { health } = parseJson(text) as { readonly health?: unknown }
      return { isHealthy: health === true || health === 'true', failure: undefined }
    } catch (error) {
      if (error instanceof ApiError) return { isHealthy: false, failure: undefined }
      if (error instanceof RequestFailed) return { isHealthy: false, failure: error.message }
      if (!(error instanceof ClientError)) throw error
      return { isHealthy: false, failure: `Get "${url}/health": ${etcdctlMessage(error, url)}` }
    }
  }

  /**
   * Tries one server after another. A stale read is repeated on an up-to-date member. If there is none, the stale response is returned and
   * the exit status is set.
   * @throws ClusterFailed when no server could respond, and RequestFailed on a timeout or a temporary refusal.
   */
  async send(request: EtcdctlRequest): Promise<EtcdctlResponse> {
    const response = await this.#sendWithFailover(request)
    if (!response.isStale || request.method !== 'GET') return response
    const freshEndpoint = await findFreshMember(this.#http, this.endpoints)
    if (freshEndpoint !== undefined) this.#selector.use(freshEndpoint)
    const finalResponse = freshEndpoint === undefined ? response : await this.#sendWithFailover(request)
    if (finalResponse.isStale && request.isLongPoll !== true) process.exitCode = reportStale(this.#flags)
    return finalResponse
  }

  async #sendWithFailover(request: EtcdctlRequest): Promise<EtcdctlResponse> {
    const totalTimeout = request.isLongPoll === true ? undefined : AbortSignal.timeout(this.#totalTimeoutMs)
    const failures: string[] = []
    const hints = new Set<string>()
    let allConnectsFailed = true
    let isOutcomeUnknown = false
    let refusal: RequestFailed | undefined
    const untried = new Set([...this.endpoints, ...this.#givenEndpoints])
    for (const endpoint of untried) {
      this.#logCurl(endpoint, request)
      try {
        const response = await this.#sendTo(endpoint, request, totalTimeout)
        this.#selector.use(endpoint)
        if (response.status === 401) setHintContext({ denialReason: response.denial })
        return response
      } catch (error) {
        if (totalTimeout?.aborted === true) throw new RequestFailed('context deadline exceeded', true)
        if (!(error instanceof ClientError)) throw error
        if (error.code === 'MUSTER_CLIENT_OTHER_CLUSTER') {
          // The other advertised URLs will lead to that cluster too, and each would cost a round trip.
          for (const url of untried) if (!this.#givenEndpoints.includes(url)) untried.delete(url)
          this.#selector = new EndpointSelector(this.#givenEndpoints)
        }
        const failure = request.method === 'GET' ? undefined : definiteFailureOf(error)
        // The cluster's own answer, for which `--wait` waits, counts for more than that of a member which is starting.
        refusal = failure instanceof NotReadyError ? failure : (refusal ?? failure)
        failures.push(etcdctlMessage(error, endpoint))
        const advice = this.#tlsHint(error, endpoint)
        if (advice !== undefined) hints.add(hintLine(advice))
        allConnectsFailed &&= isConnectError(error)
        isOutcomeUnknown ||= request.method !== 'GET' && !error.definite
        if (isOutcomeUnknown) break
      }
    }
    if (refusal !== undefined && !isOutcomeUnknown) throw refusal
    if (hints.size > 0 && request.method !== 'GET' && !isOutcomeUnknown) hints.add('muster: the change was not made')
    throw new ClusterFailed(failures, {
      allConnectsFailed,
      isOutcomeUnknown,
      usesShortError: request.usesShortError === true,
      hints: [...hints],
    })
  }

  /** Closes all connections. */
  close(): Promise<void> {
    return this.#http.close()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  #sendTo(endpoint: string, request: EtcdctlRequest, signal: AbortSignal | undefined): Promise<EtcdctlResponse> {
    const { method, target, body, json, isLongPoll } = request
    return this.#http.request({
      method,
      target,
      endpoint,
      form: body,
      signal,
      ...(json === true ? { contentType: 'application/json' } : {}),
      ...(isLongPoll === true
        ? { isWatch: true, timeoutMs: NO_LIMIT_MS, bodyTimeoutMs: 0 }
        : { timeoutMs: this.#timeoutMs }),
    })
  }

  /** Returns a hint for a TLS failure, because etcdctl's message does not suggest a fix. */
  #tlsHint(error: ClientError, endpoint: string): string | undefined {
    const cause = causeOf(error)
    const sentence = describeTlsFailure(cause)
    if (sentence !== undefined) return `${endpoint}: ${sentence}`
    if (cause?.code !== 'UND_ERR_SOCKET' && cause?.code !== 'ECONNRESET') return undefined
    if (endpoint.startsWith('http:')) return httpsHint(endpoint)
    // Node.js servers give no reason when they reject a client certificate, and some servers give none when it is missing.
    return this.options.tls?.cert === undefined
      ? `${endpoint} may require a client certificate: give one with --cert-file and --key-file`
      : `${endpoint} may not trust the client certificate: check which CA signed it`
  }

  async #syncEndpoints(): Promise<void> {
    const before = this.endpoints.join(',')
    this.debugLog(`start to sync cluster using endpoints(${before})`)
    try {
      const members = await this.members()
      if (members.every(({ clientURLs }) => clientURLs.length === 0)) {
        throw new CommandFailed(
          ETCDCTL_EXIT.refused,
          'etcd cluster has no published client endpoints.',
          `Try '--no-sync' if you want to access non-published client endpoints(${before}).`,
          'Error:  client: no endpoints available',
        )
      }
      const advertised = failoverUrls(members).filter((url) => this.allowsUrl(url))
      const hasChanged = [...advertised].sort().join() !== [...this.endpoints].sort().join()
      if (advertised.length > 0 && hasChanged) this.#selector = new EndpointSelector(shuffled(advertised))
    } catch (error) {
      if (error instanceof CommandFailed) throw error
      const isTimeout = error instanceof RequestFailed && error.isTotalTimeout
      if (isTimeout || (error instanceof ClusterFailed && error.allConnectsFailed))
        throw keyCommandError(ETCDCTL_EXIT.noConnection, error)
      // Ignore other errors. A server that cannot list the members may still serve the command.
    }
    this.debugLog(`got endpoints(${this.endpoints.join(',')}) after sync`)
  }

  #logCurl(endpoint: string, { method, target, body, json }: EtcdctlRequest): void {
    if (!this.debug) return
    // A JSON body may contain a user's password.
    const data =
      body === undefined ? [] : ['-d', json === true ? body.replace(PASSWORD_FIELD, '"password":"***"') : body]
    this.debugLog(`cURL Command: ${commandLine(['curl', '-X', method, endpoint + target, ...data])}`)
  }
}

/** @throws RequestFailed if the text is not JSON. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    throw new RequestFailed(INVALID_JSON_MESSAGE)
  }
}

/**
 * Parses the body of an error response. Only a 404 without JSON suggests a wrong endpoint, as etcdctl's message claims for every status.
 * @throws RequestFailed if the body is not JSON.
 */
export function parseErrorBody({ status, index, text }: EtcdctlResponse): unknown {
  try {
    return parseJson(text)
  } catch (error) {
    if (status < 400 || status === 404) throw error
    throw new RequestFailed(errorOf({ status, index, text, isRead: true, earlierError: undefined }).message)
  }
}

/** Returns the server's own error if the server definitely did not make the change. Returns undefined for any other failure. */
function definiteFailureOf(error: ClientError): RequestFailed | undefined {
  if (!(error instanceof ApiError) || !error.definite || error.status < 500) return undefined
  const { code, sentence, reason, index } = error
  if (code !== 0) return new RequestFailed(`${code}: ${sentence} (${reason}) [${index}]`)
  return error.condition === 'MUSTER_MEMBERS_UNSETTLED' ? new NotReadyError(sentence) : new RequestFailed(sentence)
}

/** Clamps a duration to the range that a timer supports. */
function clampTimerMs(ms: number): number {
  return Math.min(NO_LIMIT_MS, Math.max(0, Math.ceil(ms)))
}

/** The fields of the network errors that Node.js and undici throw. */
interface SystemError extends Error {
  readonly code?: string
  readonly address?: string
  readonly port?: number
  readonly hostname?: string
}

const DIAL_ERROR_TEXTS: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connect: connection refused',
  EHOSTUNREACH: 'connect: no route to host',
  ENETUNREACH: 'connect: network is unreachable',
  ETIMEDOUT: 'i/o timeout',
}

function causeOf(error: ClientError): SystemError | undefined {
  const { cause } = error
  // The host name has several addresses. The last error is as informative as any.
  if (cause instanceof AggregateError) return cause.errors.at(-1) as SystemError
  return cause instanceof Error ? cause : undefined
}

/** Formats an error in etcdctl's wording, which scripts may match on. */
function etcdctlMessage(error: ClientError, endpoint: string): string {
  if (error instanceof ApiError) {
    if (error.status === 500 || error.status === 503) return `client: etcd member ${endpoint} has no leader`
    return `client: etcd member ${endpoint} returns server error [${error.status}]`
  }
  if (error.code === 'MUSTER_CLIENT_TIMEOUT') return `client: endpoint ${endpoint} exceeded header timeout`
  if (error.code === 'MUSTER_CLIENT_OTHER_CLUSTER') return `client: ${error.message}`
  const cause = causeOf(error)
  const refusal = certificateAlertOf(cause)
  if (refusal !== undefined) return `remote error: tls: ${refusal}`
  if (isPlaintextServer(cause)) return 'http: server gave HTTP response to HTTPS client'
  if (isUnknownCa(cause)) return 'x509: certificate signed by unknown authority'
  const { code = '', address, port, hostname } = cause ?? {}
  const reason = DIAL_ERROR_TEXTS[code]
  if (reason !== undefined) return `dial tcp ${address}:${port}: ${reason}`
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') return `dial tcp: lookup ${hostname}: no such host`
  if (code === 'UND_ERR_CONNECT_TIMEOUT') return `dial tcp ${new URL(endpoint).host}: i/o timeout`
  if (code === 'UND_ERR_SOCKET') return 'EOF'
  if (code === 'ECONNRESET') return 'read: connection reset by peer'
  return cause?.message ?? error.message
}

function isConnectError(error: ClientError): boolean {
  const code = causeOf(error)?.code ?? ''
  return DIAL_ERROR_TEXTS[code] !== undefined || /^(ENOTFOUND|EAI_AGAIN|ECONNRESET|UND_ERR_CONNECT_TIMEOUT)$/.test(code)
}
