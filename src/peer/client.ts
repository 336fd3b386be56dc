/** The calls that members of one cluster make to each other: reports, hand-overs, vitals and comparisons. */
import type { Client } from 'undici'
import { type MemberId, memberId } from '../raft/types.ts'
import { connectTo, type PeerRequest, send } from './call.ts'
import { DIGEST_PATH, type Missed, parseDigest, type TreeDigest, VERDICT_PATH, type Verdict } from './comparison.ts'
import { PeerError } from './errors.ts'
import { greetingHeaders, parseRefusal } from './handshake.ts'
import type { PeerIdentity, PeerTls } from './options.ts'
import { HAND_OVER_PATH, type MemberReport, parseReport, REPORT_PATH } from './report.ts'
import { parseVitals, type Vitals, vitalsPath } from './vitals.ts'

const VERDICT_MS_MAX = 2000

export interface Caller {
  readonly identity: PeerIdentity
  readonly tls: PeerTls | undefined
}

/** Keeps a connection to one member, and opens it again after `close`. A method with `msMax` resolves with undefined if it fails. */
export class PeerClient {
  readonly id: MemberId
  readonly urls: readonly string[]
  readonly #caller: Caller
  #client: Client | undefined
  #failures = 0

  constructor(id: MemberId, urls: readonly string[], caller: Caller) {
    this.id = id
    this.urls = urls
    this.#caller = caller
  }

  report(sinceMs: number, msMax: number): Promise<MemberReport | undefined> {
    return this.#within(msMax, { method: 'GET', path: `${REPORT_PATH}?since=${sinceMs}` }, parseReport)
  }

  /** The new leader. Null: no member could take over. */
  handOver(msMax: number): Promise<MemberId | null | undefined> {
    return this.#within(msMax, { method: 'POST', path: HAND_OVER_PATH }, (text) => {
      const { leader } = JSON.parse(text) as { readonly leader?: unknown }
      return leader === null ? null : memberId(String(leader))
    })
  }

  exchange(vitals: Vitals, msMax: number): Promise<Vitals | undefined> {
    return this.#within(msMax, { method: 'POST', path: vitalsPath(vitals) }, parseVitals)
  }

  /** Rejects without a valid response. */
  digestAt(index: number, signal: AbortSignal): Promise<TreeDigest | Missed> {
    const path = `${DIGEST_PATH}?index=${index}`
    return this.#call({ method: 'GET', path, signal }, (text) => parseDigest(text, index))
  }

  /** It may not arrive. The next comparison sends another. */
  async sendVerdict(verdict: Verdict): Promise<void> {
    await this.#within(VERDICT_MS_MAX, { method: 'POST', path: VERDICT_PATH, body: JSON.stringify(verdict) }, String)
  }

  close(): void {
    void this.#client?.destroy()
    this.#client = undefined
  }

  #within<T>(msMax: number, request: Omit<PeerRequest, 'signal'>, parse: (text: string) => T): Promise<T | undefined> {
    return this.#call({ ...request, signal: AbortSignal.timeout(msMax) }, parse).catch(() => undefined)
  }

  /** Tries each URL once, beginning with the one that worked last. */
  async #call<T>(request: PeerRequest, parse: (text: string) => T): Promise<T> {
    const { identity, tls } = this.#caller
    const headers = greetingHeaders(identity, this.id)
    if (request.body !== undefined) headers['content-type'] = 'application/json'
    for (let tries = 1; ; tries += 1) {
      try {
        this.#client ??= connectTo(this.urls[this.#failures % this.urls.length] ?? '', tls)
        const { status, text } = await send(this.#client, { ...request, headers })
        if (status === 200) return parse(text)
        const { code, message } = parseRefusal(status, text)
        throw new PeerError(code, message)
      } catch (error) {
        this.close()
        this.#failures += 1
        if (tries >= this.urls.length || request.signal.aborted) throw error
      }
    }
  }
}

/** A client for each other member, which follows changes of the membership. */
export class PeerClients {
  readonly #caller: Caller
  readonly #clients = new Map<MemberId, PeerClient>()

  constructor(caller: Caller) {
    this.#caller = caller
  }

  /** @param remotes The peer URLs of all other members, as they are now. */
  of(remotes: ReadonlyMap<MemberId, readonly string[]>): ReadonlyMap<MemberId, PeerClient> {
    for (const [id, client] of this.#clients) {
      if (remotes.get(id)?.join() === client.urls.join()) continue
      client.close()
      this.#clients.delete(id)
    }
    for (const [id, urls] of remotes) {
      if (!this.#clients.has(id)) this.#clients.set(id, new PeerClient(id, urls, this.#caller))
    }
    return this.#clients
  }

  close(): void {
    for (const client of this.#clients.values()) client.close()
  }
}
