/** Finds a member with fresh data for a read, after another member has marked its response as stale. */
import type { ClusterIdentity } from '../../platform/cluster-identity.ts'
import type { ClusterGuard } from './cluster-guard.ts'
import type { Endpoints } from './endpoints.ts'

/** A member responds with 200 here only if it has a leader and is not stale. It responds at once, and needs no login. */
const LEADER_PATH = '/v2/members/leader'
/** After a failed search, the backoff is this many times its duration. During an outage, reads then rarely wait for dead members. */
const BACKOFF_FACTOR = 10
const BACKOFF_MS_MIN = 1_000

/** The parts of the client that the search uses. */
export interface FreshMemberSearchClient {
  readonly endpoints: Endpoints
  readonly clusterGuard: ClusterGuard
  /** Resolves to undefined unless the status is 200. */
  probe(url: string, target: string, isAnonymous: boolean): Promise<{ readonly identity: ClusterIdentity } | undefined>
  /** Fetches the member list, to find further endpoints. */
  learnMembers(): Promise<void>
}

/** The first of these members to confirm that it is fresh. Undefined if none does. */
export function findFreshMember(http: FreshMemberSearchClient, urls: readonly string[]): Promise<string | undefined> {
  const probes = urls.map(async (url) => {
    const response = await http.probe(url, LEADER_PATH, true)
    if (response === undefined || !http.clusterGuard.matches(url, response.identity)) throw new Error('not fresh')
    return url
  })
  return Promise.any(probes).catch(() => undefined)
}

/** Runs one search at a time, which all reads of a client share. */
export class FreshMemberSearch {
  readonly #http: FreshMemberSearchClient
  #search: Promise<boolean> | undefined
  #backoffUntilMs = 0

  constructor(http: FreshMemberSearchClient) {
    this.#http = http
  }

  /** Switches the client from a stale member to a fresh one. @returns whether it found one. */
  async switchFrom(staleUrl: string): Promise<boolean> {
    if (performance.now() < this.#backoffUntilMs) return false
    this.#search ??= this.#find(staleUrl).finally(() => (this.#search = undefined))
    return this.#search
  }

  async #find(staleUrl: string): Promise<boolean> {
    const { endpoints } = this.#http
    const beganMs = performance.now()
    const searchExcept = (skipped: readonly string[]): Promise<string | undefined> =>
      findFreshMember(
        this.#http,
        endpoints.urls.filter((url) => !skipped.includes(url)),
      )
    const known = endpoints.urls
    const freshUrl =
      (await searchExcept([staleUrl])) ?? (await this.#http.learnMembers().then(() => searchExcept(known)))
    if (freshUrl === undefined) {
      const nowMs = performance.now()
      this.#backoffUntilMs = nowMs + Math.max(BACKOFF_MS_MIN, BACKOFF_FACTOR * (nowMs - beganMs))
      return false
    }
    endpoints.updateStale(freshUrl, false)
    endpoints.markHealthy(freshUrl)
    return true
  }
}
