/**
 * Clients for the calls between members of one cluster: status reports, leadership transfer, vitals (free capacity and wall clock) and data
 * comparison.
 */
import type { Client } from 'undici'
import { type MemberId, memberId } from '../raft/types.ts'
import { connectTo, type PeerRequest, sendPeerRequest } from './call.ts'
import {
  COMPARISON_RESULT_PATH,
  type ComparisonResult,
  DIGEST_PATH,
  type DigestAtIndex,
  type DigestUnavailable,
  parseDigest,
} from './comparison.ts'
import { PeerError } from './errors.ts'
import { handshakeRequestHeaders, parseRejection } from './handshake.ts'
import type { PeerIdentity, PeerTls } from './options.ts'
import { LEADER_TRANSFER_PATH, type PeerReport, parseReport, REPORT_PATH } from './report.ts'
import { type MemberVitals, parseVitals, vitalsPath } from './vitals.ts'

const COMPARISON_RESULT_TIMEOUT_MS = 2000

export interface LocalPeer {
  readonly identity: PeerIdentity
  readonly tls: PeerTls | undefined
}

/** Keeps a connection to one member, and reopens it after `close`. A method that takes `timeoutMs` resolves with undefined on failure. */
export class PeerClient {
  readonly id: MemberId
  readonly urls: readonly string[]
  readonly #local: LocalPeer
  #client: Client | undefined
  #failures = 0

  constructor(id: MemberId, urls: readonly string[], local: LocalPeer) {
    this.id = id
    this.urls = urls
    this.#local = local
  }

  fetchReport(sinceMs: number, timeoutMs: number): Promise<PeerReport | undefined> {
    return this.#tryCall(timeoutMs, { method: 'GET', path: `${REPORT_PATH}?since=${sinceMs}` }, parseReport)
  }

  /** Requests a leadership transfer. Resolves with the new leader, or with null if no member could take over. */
  transferLeadership(timeoutMs: number): Promise<MemberId | null | undefined> {
    return this.#tryCall(timeoutMs, { method: 'POST', path: LEADER_TRANSFER_PATH }, (text) => {
      const { leader } = JSON.parse(text) as { readonly leader?: unknown }
      return leader === null ? null : memberId(String(leader))
    })
  }

  exchangeVitals(vitals: MemberVitals, timeoutMs: number): Promise<MemberVitals | undefined> {
    return this.#tryCall(timeoutMs, { method: 'POST', path: vitalsPath(vitals) }, parseVitals)
  }

  /** Fetches the member's digest at a log index. Rejects if there is no valid response. */
  fetchDigest(index: number, signal: AbortSignal): Promise<DigestAtIndex | DigestUnavailable> {
    const path = `${DIGEST_PATH}?index=${index}`
    return this.#call({ method: 'GET', path, signal }, (text) => parseDigest(text, index))
  }

  /** Best effort: if the result is lost, the next comparison sends another. */
  async sendComparisonResult(result: ComparisonResult): Promise<void> {
    await this.#tryCall(
      COMPARISON_RESULT_TIMEOUT_MS,
      { method: 'POST', path: COMPARISON_RESULT_PATH, body: JSON.stringify(result) },
      String,
    )
  }

  close(): void {
    void this.#client?.destroy()
    this.#client = undefined
  }

  #tryCall<T>(
    timeoutMs: number,
    request: Omit<PeerRequest, 'signal'>,
    parse: (text: string) => T,
  ): Promise<T | undefined> {
    return this.#call({ ...request, signal: AbortSignal.timeout(timeoutMs) }, parse).catch(() => undefined)
  }

  /** Tries each URL once, beginning with the one that worked last. */
  async #call<T>(request: PeerRequest, parse: (text: string) => T): Promise<T> {
    const { identity, tls } = this.#local
    const headers = handshakeRequestHeaders(identity, this.id)
    if (request.body !== undefined) headers['content-type'] = 'application/json'
    for (let tries = 1; ; tries += 1) {
      try {
        this.#client ??= connectTo(this.urls[this.#failures % this.urls.length] ?? '', tls)
        const { status, text } = await sendPeerRequest(this.#client, { ...request, headers })
        if (status === 200) return parse(text)
        const { code, message } = parseRejection(status, text)
        throw new PeerError(code, message)
      } catch (error) {
        this.close()
        this.#failures += 1
        if (tries >= this.urls.length || request.signal.aborted) throw error
      }
    }
  }
}

/** Keeps one client for each other member, in step with membership changes. */
export class PeerClients {
  readonly #local: LocalPeer
  readonly #clients = new Map<MemberId, PeerClient>()

  constructor(local: LocalPeer) {
    this.#local = local
  }

  /** @param remotes The current peer URLs of all other members. */
  clientsFor(remotes: ReadonlyMap<MemberId, readonly string[]>): ReadonlyMap<MemberId, PeerClient> {
    for (const [id, client] of this.#clients) {
      if (remotes.get(id)?.join() === client.urls.join()) continue
      client.close()
      this.#clients.delete(id)
    }
    for (const [id, urls] of remotes) {
      if (!this.#clients.has(id)) this.#clients.set(id, new PeerClient(id, urls, this.#local))
    }
    return this.#clients
  }

  close(): void {
    for (const client of this.#clients.values()) client.close()
  }
}
