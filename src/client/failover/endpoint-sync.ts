/**
 * Periodically updates a client's endpoints from the member list and from `findEndpoints`. It also moves a lean client (option `lean`: an
 * agent that mostly renews TTLs) back to its preferred member.
 *
 * An advertised URL may be unreachable from here, such as `localhost` or an address in a container network. So unless `syncMs` is set, a
 * URL is added only once it has responded. A failover then loses no time on it.
 */
import type { MemberJson } from '../../api.ts'
import type { Members } from '../cluster/members.ts'
import type { CallOptions } from '../keys/key-options.ts'
import type { ClientOptions } from '../options.ts'
import { type Http, SLOW_CONNECT_MS } from '../transport/http.ts'
import { failoverUrls } from './cluster-guard.ts'
import { ENDPOINTS_MAX } from './endpoint-selector.ts'
import { LOOPBACK } from './endpoints.ts'
import { MEMBERS_PATH } from './fetch-identity.ts'

/** The delay before the first sync, and after a hint of a change. A program that makes one request and exits never syncs. */
const SYNC_DELAY_MS = 1_000
/** A client whose event stream reports membership changes fetches the members only once in this many rounds. */
const ROUNDS_PER_FETCH = 10

/** Keeps the endpoints of one client up to date. */
export class EndpointSync {
  readonly #http: Http
  readonly #members: Members
  readonly #options: Pick<ClientOptions, 'syncMs' | 'findEndpoints'>
  #timer: NodeJS.Timeout | undefined
  #delayTimer: NodeJS.Timeout | undefined
  #advertised: readonly string[] = []
  #foundEndpoints: readonly string[] = []
  #isSyncing = false
  /** Consecutive rounds that did not fetch the members. */
  #skippedRounds = 0
  /** Whether the last round verified every advertised URL that is worth verifying. */
  #isFullyVerified = false
  /** The server that was in use at the last fetch. After a failover, membership changes may have been missed. */
  #lastEndpoint = ''

  constructor(http: Http, members: Members, options: ClientOptions) {
    this.#http = http
    this.#members = members
    this.#options = options
    const { syncMs } = http.settings
    if (syncMs === 0) return
    // The timers are unref'd, so that they do not keep the process alive.
    this.#timer = setInterval(() => void this.#runRound(true).then(() => this.#returnToPreferred()), syncMs).unref()
    http.scheduleMemberSync = () => this.#syncSoon()
    if (options.syncMs === undefined) {
      http.learnMembers = () => this.#fetchAndVerify().catch(() => {})
      this.#syncSoon()
    } else void this.#runRound()
  }

  /** @throws ClientError. */
  async syncNow(options: CallOptions): Promise<void> {
    this.#advertised = await this.#members.clientUrls(options)
    this.#updateEndpoints()
  }

  close(): void {
    clearInterval(this.#timer)
    clearTimeout(this.#delayTimer)
  }

  #updateEndpoints(): void {
    this.#http.endpoints.setLearnedUrls(this.#advertised, this.#foundEndpoints)
  }

  #syncSoon(): void {
    this.#delayTimer ??= setTimeout(() => {
      this.#delayTimer = undefined
      void this.#runRound()
    }, SYNC_DELAY_MS).unref()
  }

  async #runRound(isPeriodic = false): Promise<void> {
    if (this.#http.closed.aborted) return
    if (this.#isSyncing) return this.#syncSoon()
    this.#isSyncing = true
    this.#skippedRounds =
      isPeriodic &&
      this.#isFullyVerified &&
      this.#http.getsMemberEvents &&
      this.#http.endpoints.current === this.#lastEndpoint
        ? (this.#skippedRounds + 1) % ROUNDS_PER_FETCH
        : 0
    const fetchMembers = (): Promise<void> =>
      this.#options.syncMs === undefined ? this.#fetchAndVerify() : this.syncNow({})
    const members = this.#skippedRounds === 0 ? fetchMembers() : undefined
    for (const result of await Promise.allSettled([members, this.#callFindEndpoints()])) {
      if (result.status === 'rejected')
        this.#http.settings.logger?.debug({ err: result.reason }, 'the list of members could not be fetched')
    }
    this.#isSyncing = false
  }

  /**
   * Switches back to a preferred member that is healthy. Otherwise a rolling restart would leave no client at the last member, and most at
   * the first.
   */
  async #returnToPreferred(): Promise<void> {
    const { endpoints, isRenewingLeanClient, clusterGuard } = this.#http
    for (const url of isRenewingLeanClient ? endpoints.betterRankedUrls : []) {
      const beganMs = performance.now()
      const response = await this.#http.probe(url, '/health', true)
      if (performance.now() - beganMs > SLOW_CONNECT_MS) return
      if (response === undefined || !(await clusterGuard.verifyServer(url))) continue
      endpoints.updateStale(url, false)
      return endpoints.markHealthy(url)
    }
  }

  async #callFindEndpoints(): Promise<void> {
    const found = (await this.#options.findEndpoints?.()) ?? []
    if (found.length === 0) return
    this.#foundEndpoints = found
    this.#updateEndpoints()
  }

  async #fetchAndVerify(): Promise<void> {
    this.#isFullyVerified = false
    const { current, urls } = this.#http.endpoints
    this.#lastEndpoint = current
    for (const endpoint of new Set([current, ...urls])) {
      const response = await this.#http.probe(endpoint, MEMBERS_PATH, this.#http.clusterGuard.isForeign(endpoint))
      if (response === undefined || response.identity.clusterId === '') continue
      if (!(await this.#http.clusterGuard.acceptsResponse(endpoint, response.identity))) continue
      const { members } = JSON.parse(response.text) as { readonly members: readonly Partial<MemberJson>[] }
      const advertised = members.flatMap(({ clientURLs }) => clientURLs ?? []).slice(0, ENDPOINTS_MAX)
      this.#advertised = advertised.filter((url) => urls.includes(url))
      const unknown = failoverUrls(members).filter((url) => !urls.includes(url))
      await Promise.all(unknown.map((url) => this.#verify(url, endpoint)))
      this.#isFullyVerified = unknown.every((url) => this.#advertised.includes(url) || !isWorthVerifying(url, endpoint))
      return this.#updateEndpoints()
    }
  }

  async #verify(url: string, sourceUrl: string): Promise<void> {
    if (!isWorthVerifying(url, sourceUrl)) return
    if (!(await this.#http.clusterGuard.verifyServer(url))) return
    this.#advertised = [...this.#advertised, url]
    this.#updateEndpoints()
  }
}

function isWorthVerifying(url: string, sourceUrl: string): boolean {
  return (
    url.startsWith('https:') === sourceUrl.startsWith('https:') && (LOOPBACK.test(sourceUrl) || !LOOPBACK.test(url))
  )
}
