/**
 * The cluster as etcdctl's commands see it: whom they ask, for how long, and what they call a failure.
 *
 * Owns: asking the members for their URLs first, both timeouts, the wording of errors, the curl commands of
 * `--debug`. Leaves to others: the choice of a member, connections and TLS (the client), what to ask (the commands).
 *
 * Unlike etcdctl it never sends a write to a second server when the first may have got it; and where the members publish URLs
 * that cannot be reached from here, or that lead to another cluster, those that were given are asked.
 */

import process from 'node:process'
import { ApiError, ClientError } from '../../../src/client/errors.ts'
import { EndpointSelector, shuffled } from '../../../src/client/failover/endpoint-selector.ts'
import { firstFresh } from '../../../src/client/failover/fresh-member.ts'
import { failoverUrls } from '../../../src/client/failover/own-cluster.ts'
import type { ClientOptions } from '../../../src/client/options.ts'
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
import { type ConnectionFlags, connectionOf } from '../cli/connection.ts'
import { PublishedUrls } from '../cli/endpoints.ts'
import { hintLine, httpsAdvice, noteConnection } from '../cli/hints.ts'
import { reportStale } from '../cli/stale.ts'
import { NotYet } from '../cluster/retry.ts'
import { AskFailed, ClusterFailed, CommandFailed, INVALID_JSON, reported, STATUS } from './failures.ts'

const TIMEOUT_MS_DEFAULT = 2_000
const TOTAL_TIMEOUT_MS_DEFAULT = 5_000
/** The longest that a timer can wait: some 24 days. */
const NO_LIMIT_MS = 2 ** 31 - 1
const PASSWORD_FIELD = /"password":"(?:[^"\\]|\\.)*"/

/** One request. */
export interface Question {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE'
  /** Path and query. */
  readonly target: string
  /** A form, encoded, or JSON. */
  readonly body?: string
  readonly json?: boolean
  /** Waits for an event: no timeout applies. */
  readonly waits?: boolean
  /** What etcdctl asks one server only, and words a failure of in short. */
  readonly once?: boolean
}

/** What a server said, below status 500. */
export interface Reply {
  readonly status: number
  /** `X-Etcd-Index`. */
  readonly index: number
  readonly text: string
  readonly denial?: string | undefined
  /** The member says that its data may be old, and no fresh one was found. */
  readonly isStale: boolean
}

/** A member as `/v2/members` shows it. */
export interface Member {
  readonly id: string
  readonly name: string
  readonly peerURLs: readonly string[]
  readonly clientURLs: readonly string[]
}

/** The same as JSON: Go writes a list that was never given as null. */
interface ListedMember extends Omit<Member, 'peerURLs' | 'clientURLs'> {
  readonly peerURLs?: readonly string[] | null
  readonly clientURLs?: readonly string[] | null
}

/** The servers of one command. Close it at the end, or bind it with `await using`. */
export class Cluster {
  readonly options: ClientOptions
  readonly debug: boolean
  readonly #flags: ConnectionFlags
  readonly #http: Http
  readonly #timeoutMs: number
  readonly #totalMs: number
  readonly #given: readonly string[]
  readonly #published: PublishedUrls
  #choice: EndpointSelector

  private constructor(flags: ConnectionFlags, options: ClientOptions) {
    this.options = options
    this.#flags = flags
    this.debug = flags.debug === true
    this.#http = new Http({ ...options, retry: { attemptsMax: 1 } }, (settings) => new NodeHttpTransport(settings))
    this.#timeoutMs = timerMs(flags.timeout ?? TIMEOUT_MS_DEFAULT) || NO_LIMIT_MS
    this.#totalMs = timerMs(flags.totalTimeout ?? TOTAL_TIMEOUT_MS_DEFAULT)
    this.#given = shuffled(this.#http.endpoints.urls)
    this.#published = new PublishedUrls(this.#given)
    this.#choice = new EndpointSelector(this.#given)
  }

  /**
   * Finds the servers. @param sync Ask them for all their URLs, unless `--no-sync` forbids it.
   * @throws CommandFailed when the flags name none, or none can be reached.
   */
  static async open(flags: ConnectionFlags, sync = true): Promise<Cluster> {
    let cluster: Cluster
    try {
      cluster = new Cluster(flags, await connectionOf(flags, process.stdout))
    } catch (error) {
      if (!(error instanceof Error) || error instanceof TypeError) throw error
      throw new CommandFailed(STATUS.wrong, error.message)
    }
    if (sync && flags.sync !== false) await cluster.#sync()
    cluster.note(`Cluster-Endpoints: ${cluster.endpoints.join(', ')}`)
    return cluster
  }

  /** Where it asks. */
  get endpoints(): readonly string[] {
    return this.#choice.all
  }

  /** Whether members have advertised URLs that were not given. */
  get hasAdvertisedUrls(): boolean {
    return this.endpoints.some((url) => !this.#given.includes(url))
  }

  /** A line for `--debug`. */
  note(line: string): void {
    if (this.debug) process.stderr.write(`${printable(line)}\n`)
  }

  /** The members. @throws ClusterFailed; AskFailed. */
  async members(): Promise<readonly Member[]> {
    const { status, text } = await this.ask({ method: 'GET', target: '/v2/members' })
    if (status !== 200) throw new AskFailed(`unexpected status code ${status}`)
    const { members } = parseJson(text) as { readonly members?: readonly ListedMember[] | null }
    return (members ?? []).map((member) => ({
      ...member,
      peerURLs: member.peerURLs ?? [],
      clientURLs: member.clientURLs ?? [],
    }))
  }

  /** Whether a URL that a member publishes may be asked; see `PublishedUrls`. */
  mayAsk(url: string): boolean {
    return this.#published.mayAsk(url)
  }

  /** Whether the member at a URL says that it is healthy; or why it cannot be asked. */
  async health(url: string): Promise<{ readonly isHealthy: boolean; readonly failure: string | undefined }> {
    try {
      const { text } = await this.#askOne(url, { method: 'GET', target: '/health' }, undefined)
      const { health } = parseJson(text) as { readonly health?: unknown }
      return { isHealthy: health === true || health === 'true', failure: undefined }
    } catch (error) {
      if (error instanceof ApiError) return { isHealthy: false, failure: undefined }
      if (error instanceof AskFailed) return { isHealthy: false, failure: error.message }
      if (!(error instanceof ClientError)) throw error
      return { isHealthy: false, failure: `Get "${url}/health": ${etcdctlMessage(error, url)}` }
    }
  }

  /**
   * Asks one server after the other. A read goes on to a fresh member. If there is none, it returns what a stale one says, and sets the exit status.
   * @throws ClusterFailed when none could answer; AskFailed when time ran out or it is refused for now.
   */
  async ask(question: Question): Promise<Reply> {
    const reply = await this.#askAny(question)
    if (!reply.isStale || question.method !== 'GET') return reply
    const fresh = await firstFresh(this.#http, this.endpoints)
    if (fresh !== undefined) this.#choice.use(fresh)
    const best = fresh === undefined ? reply : await this.#askAny(question)
    if (best.isStale && question.waits !== true) process.exitCode = reportStale(this.#flags)
    return best
  }

  async #askAny(question: Question): Promise<Reply> {
    const total = question.waits === true ? undefined : AbortSignal.timeout(this.#totalMs)
    const failures: string[] = []
    const hints = new Set<string>()
    let isUnconnected = true
    let isUnsure = false
    let refusal: AskFailed | undefined
    const untried = new Set([...this.endpoints, ...this.#given])
    for (const endpoint of untried) {
      this.#showCurl(endpoint, question)
      try {
        const reply = await this.#askOne(endpoint, question, total)
        this.#choice.use(endpoint)
        if (reply.status === 401) noteConnection({ denial: reply.denial })
        return reply
      } catch (error) {
        if (total?.aborted === true) throw new AskFailed('context deadline exceeded', true)
        if (!(error instanceof ClientError)) throw error
        if (error.code === 'MUSTER_CLIENT_OTHER_CLUSTER') {
          // The other advertised URLs will lead there too, and each would cost a round trip.
          for (const url of untried) if (!this.#given.includes(url)) untried.delete(url)
          this.#choice = new EndpointSelector(this.#given)
        }
        if (question.method !== 'GET') refusal ??= refusalIn(error)
        failures.push(etcdctlMessage(error, endpoint))
        const advice = this.#adviceOn(error, endpoint)
        if (advice !== undefined) hints.add(hintLine(advice))
        isUnconnected &&= isConnecting(error)
        isUnsure ||= question.method !== 'GET' && !error.definite
        if (isUnsure) break
      }
    }
    if (refusal !== undefined && !isUnsure) throw refusal
    if (hints.size > 0 && question.method !== 'GET' && !isUnsure) hints.add('muster: the change was not made')
    throw new ClusterFailed(failures, { isUnconnected, isUnsure, isShort: question.once === true, hints: [...hints] })
  }

  /** Ends all connections. */
  close(): Promise<void> {
    return this.#http.close()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  #askOne(endpoint: string, question: Question, signal: AbortSignal | undefined): Promise<Reply> {
    const { method, target, body, json, waits } = question
    return this.#http.request({
      method,
      target,
      endpoint,
      form: body,
      signal,
      ...(json === true ? { contentType: 'application/json' } : {}),
      ...(waits === true ? { waits, timeoutMs: NO_LIMIT_MS, bodyTimeoutMs: 0 } : { timeoutMs: this.#timeoutMs }),
    })
  }

  /** The cure for a failure of TLS, which etcdctl's message does not name. */
  #adviceOn(error: ClientError, endpoint: string): string | undefined {
    const cause = causeOf(error)
    const sentence = describeTlsFailure(cause)
    if (sentence !== undefined) return `${endpoint}: ${sentence}`
    if (cause?.code !== 'UND_ERR_SOCKET' && cause?.code !== 'ECONNRESET') return undefined
    if (endpoint.startsWith('http:')) return httpsAdvice(endpoint)
    // Node.js servers give no reason when they do not trust a certificate, and some give none when it is missing.
    return this.options.tls?.cert === undefined
      ? `${endpoint} may require a client certificate: give one with --cert-file and --key-file`
      : `${endpoint} may not trust the client certificate: check which CA signed it`
  }

  async #sync(): Promise<void> {
    const before = this.endpoints.join(',')
    this.note(`start to sync cluster using endpoints(${before})`)
    try {
      const members = await this.members()
      if (members.every(({ clientURLs }) => clientURLs.length === 0)) {
        throw new CommandFailed(
          STATUS.refused,
          'etcd cluster has no published client endpoints.',
          `Try '--no-sync' if you want to access non-published client endpoints(${before}).`,
          'Error:  client: no endpoints available',
        )
      }
      const asked = failoverUrls(members).filter((url) => this.mayAsk(url))
      const isNew = [...asked].sort().join() !== [...this.endpoints].sort().join()
      if (asked.length > 0 && isNew) this.#choice = new EndpointSelector(shuffled(asked))
    } catch (error) {
      if (error instanceof CommandFailed) throw error
      const isOver = error instanceof AskFailed && error.isOverdue
      if (isOver || (error instanceof ClusterFailed && error.isUnconnected)) throw reported(STATUS.noConnection, error)
      // Whoever answers this badly may answer the command well.
    }
    this.note(`got endpoints(${this.endpoints.join(',')}) after sync`)
  }

  #showCurl(endpoint: string, { method, target, body, json }: Question): void {
    if (!this.debug) return
    // A body in JSON may hold the password of a user.
    const data =
      body === undefined ? [] : ['-d', json === true ? body.replace(PASSWORD_FIELD, '"password":"***"') : body]
    this.note(`cURL Command: ${commandLine(['curl', '-X', method, endpoint + target, ...data])}`)
  }
}

/** @throws AskFailed when it is no JSON. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    throw new AskFailed(INVALID_JSON)
  }
}

/** A change that a server surely has not made, in its own words; undefined for any other failure. */
function refusalIn(error: ClientError): AskFailed | undefined {
  if (!(error instanceof ApiError) || !error.definite || error.status < 500) return undefined
  const { code, sentence, reason, index } = error
  if (code !== 0) return new AskFailed(`${code}: ${sentence} (${reason}) [${index}]`)
  return sentence.endsWith('(MUSTER_MEMBERS_UNSETTLED)') ? new NotYet(sentence) : new AskFailed(sentence)
}

/** Milliseconds that a timer can have. */
function timerMs(ms: number): number {
  return Math.min(NO_LIMIT_MS, Math.max(0, Math.ceil(ms)))
}

/** What Node.js and undici throw carries these. */
interface SystemError extends Error {
  readonly code?: string
  readonly address?: string
  readonly port?: number
  readonly hostname?: string
}

const REASONS: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connect: connection refused',
  EHOSTUNREACH: 'connect: no route to host',
  ENETUNREACH: 'connect: network is unreachable',
  ETIMEDOUT: 'i/o timeout',
}

function causeOf(error: ClientError): SystemError | undefined {
  const { cause } = error
  // A name with several addresses: the last one tells as much as any.
  if (cause instanceof AggregateError) return cause.errors.at(-1) as SystemError
  return cause instanceof Error ? cause : undefined
}

/** As etcdctl says it, so that scripts find what they look for. */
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
  const reason = REASONS[code]
  if (reason !== undefined) return `dial tcp ${address}:${port}: ${reason}`
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') return `dial tcp: lookup ${hostname}: no such host`
  if (code === 'UND_ERR_CONNECT_TIMEOUT') return `dial tcp ${new URL(endpoint).host}: i/o timeout`
  if (code === 'UND_ERR_SOCKET') return 'EOF'
  if (code === 'ECONNRESET') return 'read: connection reset by peer'
  return cause?.message ?? error.message
}

function isConnecting(error: ClientError): boolean {
  const code = causeOf(error)?.code ?? ''
  return REASONS[code] !== undefined || /^(ENOTFOUND|EAI_AGAIN|ECONNRESET|UND_ERR_CONNECT_TIMEOUT)$/.test(code)
}
