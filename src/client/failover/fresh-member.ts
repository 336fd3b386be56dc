/** Where a read goes after a member has answered that its data may be stale. */
import type { ClusterIdentity } from '../../platform/cluster-identity.ts'
import type { Endpoints } from './endpoints.ts'
import type { OwnCluster } from './own-cluster.ts'

/** A member answers this with 200 only if it has a leader and is not stale. It answers at once, and needs no login. */
const LEADER = '/v2/members/leader'
/** After a search in vain, none is made for so many times as long. During an outage, reads then seldom wait for members that are gone. */
const REST_FACTOR = 10
const REST_MS_MIN = 1_000

/** What is asked of the client. */
export interface FreshSearchPort {
  readonly endpoints: Endpoints
  readonly cluster: OwnCluster
  /** Undefined: the answer was not 200. */
  probe(url: string, target: string, isAnonymous: boolean): Promise<{ readonly identity: ClusterIdentity } | undefined>
  learnMembers(): Promise<void>
}

/** The first of these members to say that it is fresh. Undefined: none does. */
export function firstFresh(http: FreshSearchPort, urls: readonly string[]): Promise<string | undefined> {
  const looks = urls.map(async (url) => {
    const answer = await http.probe(url, LEADER, true)
    if (answer === undefined || !http.cluster.matches(url, answer.identity)) throw new Error('not fresh')
    return url
  })
  return Promise.any(looks).catch(() => undefined)
}

/** One search at a time, which all reads of a client share. */
export class FreshSearch {
  readonly #http: FreshSearchPort
  #search: Promise<boolean> | undefined
  #restUntilMs = 0

  constructor(http: FreshSearchPort) {
    this.#http = http
  }

  /** Moves the client from that member to a fresh one. @returns whether there is one. */
  async leave(stale: string): Promise<boolean> {
    if (performance.now() < this.#restUntilMs) return false
    this.#search ??= this.#find(stale).finally(() => (this.#search = undefined))
    return this.#search
  }

  async #find(stale: string): Promise<boolean> {
    const { endpoints } = this.#http
    const beganMs = performance.now()
    const among = (skipped: readonly string[]): Promise<string | undefined> =>
      firstFresh(
        this.#http,
        endpoints.urls.filter((url) => !skipped.includes(url)),
      )
    const known = endpoints.urls
    const fresh = (await among([stale])) ?? (await this.#http.learnMembers().then(() => among(known)))
    if (fresh === undefined) {
      const nowMs = performance.now()
      this.#restUntilMs = nowMs + Math.max(REST_MS_MIN, REST_FACTOR * (nowMs - beganMs))
      return false
    }
    endpoints.turnsStale(fresh, false)
    endpoints.worked(fresh)
    return true
  }
}
