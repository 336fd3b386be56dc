/**
 * Endpoints from the cluster itself, and from `findEndpoints`.
 *
 * Owns: when they are asked for, and a lean client's return to its own member. Leaves to others: the list (endpoints), and whose server
 * a URL leads to (own-cluster).
 *
 * A published URL may be useless from here: `localhost`, or an address inside a container network. So unless the program has asked for
 * syncing, a URL is added only once it has answered. A failover then loses no time there.
 */
import type { MemberJson } from '../../api.ts'
import type { Members } from '../cluster/members.ts'
import type { CallOptions } from '../keys/key-options.ts'
import type { ClientOptions } from '../options.ts'
import { CROWDED_MS, type Http } from '../transport/http.ts'
import { ENDPOINTS_MAX } from './choice.ts'
import { LOOPBACK } from './endpoints.ts'
import { MEMBERS } from './fetch-identity.ts'
import { failoverUrls } from './own-cluster.ts'

/** Before the first round, and after a sign of change. A program that asks one thing and ends makes none. */
const SOON_MS = 1_000
/** A client that hears of changes asks in one of so many rounds. */
const SPARED_ROUNDS = 10

/** Keeps the endpoints of one client. */
export class EndpointSync {
  readonly #http: Http
  readonly #members: Members
  readonly #options: Pick<ClientOptions, 'syncMs' | 'findEndpoints'>
  #timer: NodeJS.Timeout | undefined
  #soon: NodeJS.Timeout | undefined
  #published: readonly string[] = []
  #found: readonly string[] = []
  #isAsking = false
  /** Rounds in a row that did not ask for the members. */
  #spared = 0
  /** The last round has left no member to be tried again. */
  #isComplete = false
  /** The server that was in use then. Changes may have been missed on the way to another. */
  #asked = ''

  constructor(http: Http, members: Members, options: ClientOptions) {
    this.#http = http
    this.#members = members
    this.#options = options
    const { syncMs } = http.settings
    if (syncMs === 0) return
    // They hold nobody: a program that has nothing else to do ends.
    this.#timer = setInterval(() => void this.#again(true).then(() => this.#returnToOwn()), syncMs).unref()
    http.doubtMembers = () => this.#askSoon()
    if (options.syncMs === undefined) {
      http.learnMembers = () => this.#askWarily().catch(() => {})
      this.#askSoon()
    } else void this.#again()
  }

  /** @throws ClientError. */
  async now(options: CallOptions): Promise<void> {
    this.#published = await this.#members.clientUrls(options)
    this.#learn()
  }

  close(): void {
    clearInterval(this.#timer)
    clearTimeout(this.#soon)
  }

  #learn(): void {
    this.#http.endpoints.learn(this.#published, this.#found)
  }

  #askSoon(): void {
    this.#soon ??= setTimeout(() => {
      this.#soon = undefined
      void this.#again()
    }, SOON_MS).unref()
  }

  async #again(isRoutine = false): Promise<void> {
    if (this.#http.over.aborted) return
    if (this.#isAsking) return this.#askSoon()
    this.#isAsking = true
    this.#spared =
      isRoutine && this.#isComplete && this.#http.hearsOfMembers && this.#http.endpoints.current === this.#asked
        ? (this.#spared + 1) % SPARED_ROUNDS
        : 0
    const ask = (): Promise<void> => (this.#options.syncMs === undefined ? this.#askWarily() : this.now({}))
    const members = this.#spared === 0 ? ask() : undefined
    for (const result of await Promise.allSettled([members, this.#find()])) {
      if (result.status === 'rejected')
        this.#http.settings.logger?.debug({ err: result.reason }, 'the list of members could not be fetched')
    }
    this.#isAsking = false
  }

  /** Without this a rolling restart would leave no client at the last member, and most at the first. */
  async #returnToOwn(): Promise<void> {
    const { endpoints, hasRenewed, cluster } = this.#http
    for (const url of hasRenewed ? endpoints.preferred : []) {
      const beganMs = performance.now()
      const answer = await this.#http.probe(url, '/health', true)
      if (performance.now() - beganMs > CROWDED_MS) return
      if (answer === undefined || !(await cluster.admits(url))) continue
      endpoints.turnsStale(url, false)
      return endpoints.worked(url)
    }
  }

  async #find(): Promise<void> {
    const found = (await this.#options.findEndpoints?.()) ?? []
    if (found.length === 0) return
    this.#found = found
    this.#learn()
  }

  async #askWarily(): Promise<void> {
    this.#isComplete = false
    const { current, urls } = this.#http.endpoints
    this.#asked = current
    for (const endpoint of new Set([current, ...urls])) {
      const answer = await this.#http.probe(endpoint, MEMBERS, this.#http.cluster.isStranger(endpoint))
      if (answer === undefined || answer.identity.clusterId === '') continue
      if (!(await this.#http.cluster.accepts(endpoint, answer.identity))) continue
      const { members } = JSON.parse(answer.text) as { readonly members: readonly Partial<MemberJson>[] }
      const published = members.flatMap(({ clientURLs }) => clientURLs ?? []).slice(0, ENDPOINTS_MAX)
      this.#published = published.filter((url) => urls.includes(url))
      const unknown = failoverUrls(members).filter((url) => !urls.includes(url))
      await Promise.all(unknown.map((url) => this.#verify(url, endpoint)))
      this.#isComplete = unknown.every((url) => this.#published.includes(url) || !isWorthVerifying(url, endpoint))
      return this.#learn()
    }
  }

  async #verify(url: string, teller: string): Promise<void> {
    if (!isWorthVerifying(url, teller)) return
    if (!(await this.#http.cluster.admits(url))) return
    this.#published = [...this.#published, url]
    this.#learn()
  }
}

function isWorthVerifying(url: string, teller: string): boolean {
  return url.startsWith('https:') === teller.startsWith('https:') && (LOOPBACK.test(teller) || !LOOPBACK.test(url))
}
