/**
 * Keeps the proxy's list of members up to date by polling their peer URLs.
 */

import type { ClusterGuard } from '../../client/failover/cluster-guard.ts'
import type { ClusterIdentity } from '../../platform/cluster-identity.ts'

/** One member's entry in the list. */
interface MemberUrls {
  readonly peerURLs: readonly string[]
  readonly clientURLs: readonly string[]
}

export interface ProxyMemberList {
  readonly identity?: ClusterIdentity | undefined
  readonly members: readonly MemberUrls[]
}

export interface MemberListRefresherOptions {
  /** The initial peer URLs. At least one. */
  readonly peerUrls: readonly string[]
  /** The URLs from the configuration. Only these may switch the proxy to another cluster. */
  readonly configuredUrls: readonly string[]
  /** Resolves the configured URLs again, if they can change. Called when none of the known members responds. */
  readonly findPeers?: (() => Promise<readonly string[]>) | undefined
  readonly refreshIntervalMs: number
  /** Fetches the member list from one peer URL. Rejects if there is no response. */
  readonly fetchMemberList: (peerUrl: string) => Promise<ProxyMemberList>
  /** Decides whether a list comes from our cluster. */
  readonly cluster: Pick<ClusterGuard, 'identity' | 'matches' | 'acceptsResponse'>
  /** Called whenever the list has changed. */
  readonly onChange: (clientUrls: readonly string[], peerUrls: readonly string[]) => void
  readonly log: {
    info(fields: object, message: string): void
    warn(fields: object, message: string): void
  }
}

/** The refresh interval while no client URL is known, or after a request has failed to reach a member. */
const FAST_REFRESH_MS = 1000

export class MemberListRefresher {
  readonly #options: MemberListRefresherOptions
  #peerUrls: readonly string[]
  #configuredUrls: readonly string[]
  #lastListJson = ''
  #hasClientUrls = false
  /** The logged reasons why no member responded in the last round. */
  #lastFailure = ''
  #refreshing: Promise<void> | undefined
  #lastRefreshMs = 0
  #timer: NodeJS.Timeout | undefined
  #stopped = false

  constructor(options: MemberListRefresherOptions) {
    this.#options = options
    this.#peerUrls = options.peerUrls
    this.#configuredUrls = options.configuredUrls
  }

  /** Refreshes now, unless a refresh is in progress, and then periodically. */
  refresh(): Promise<void> {
    clearTimeout(this.#timer)
    this.#refreshing ??= this.#fetchMembers().finally(() => (this.#refreshing = undefined))
    return this.#refreshing
  }

  /** Whether the configuration has a URL with the same origin. */
  isConfiguredUrl(url: string): boolean {
    const origin = URL.parse(url)?.origin
    return this.#configuredUrls.some((configured) => URL.parse(configured)?.origin === origin)
  }

  stop(): void {
    this.#stopped = true
    clearTimeout(this.#timer)
  }

  /** Schedules an early refresh after a member could not be reached, since the membership may have changed. */
  refreshSoon(): void {
    if (this.#stopped || this.#refreshing !== undefined) return
    clearTimeout(this.#timer)
    this.#scheduleRefresh(Math.max(0, this.#lastRefreshMs + FAST_REFRESH_MS - performance.now()))
  }

  #scheduleRefresh(ms: number): void {
    this.#timer = setTimeout(() => void this.refresh(), ms)
  }

  async #fetchMembers(): Promise<void> {
    this.#lastRefreshMs = performance.now()
    const reasons: string[] = []
    const members =
      (await this.#fetchFromFirst(this.#peerUrls, reasons)) ??
      (await this.#fetchFromFirst(await this.#untriedConfiguredUrls(), reasons))
    if (this.#stopped) return
    if (members !== undefined) this.#update(members)
    else if (reasons.join('; ') !== this.#lastFailure) {
      this.#options.log.warn(
        { peerUrls: this.#peerUrls, reason: reasons.join('; ') },
        'no member says who is in the cluster: asking again',
      )
    }
    this.#lastFailure = members === undefined ? reasons.join('; ') : ''
    this.#scheduleRefresh(this.#hasClientUrls ? this.#options.refreshIntervalMs : FAST_REFRESH_MS)
  }

  async #untriedConfiguredUrls(): Promise<readonly string[]> {
    if (this.#stopped) return []
    const alreadyTried = this.#peerUrls.filter((url) => this.isConfiguredUrl(url))
    this.#configuredUrls = (await this.#options.findPeers?.().catch(() => undefined)) ?? this.#configuredUrls
    return this.#configuredUrls.filter((url) => !alreadyTried.includes(url))
  }

  async #fetchFromFirst(peerUrls: readonly string[], reasons: string[]): Promise<readonly MemberUrls[] | undefined> {
    const { cluster } = this.#options
    const foreign = new Map<string, ProxyMemberList & { readonly identity: ClusterIdentity }>()
    for (const peerUrl of peerUrls) {
      try {
        const { members, identity = { clusterId: '' } } = await this.#options.fetchMemberList(peerUrl)
        if (this.#stopped) return undefined
        if (members.length === 0) reasons.push(`${peerUrl} lists no members`)
        else if (cluster.matches(peerUrl, identity)) return members
        else foreign.set(peerUrl, { members, identity })
      } catch (error) {
        reasons.push((error as Error).message)
      }
      if (this.#stopped) return undefined
    }
    // Consider other clusters last. Just after a start no client URL is known at which our own cluster could prove that it is healthy.
    for (const [peerUrl, { members, identity }] of foreign) {
      if (await cluster.acceptsResponse(peerUrl, identity)) return members
      reasons.push(`${peerUrl} belongs to another cluster`)
    }
    return undefined
  }

  #update(members: readonly MemberUrls[]): void {
    const clientUrls = members.flatMap(({ clientURLs }) => clientURLs)
    const peerUrls = members.flatMap(({ peerURLs }) => peerURLs)
    if (peerUrls.length > 0) this.#peerUrls = peerUrls
    this.#hasClientUrls = clientUrls.length > 0
    const listJson = JSON.stringify([clientUrls, peerUrls, this.#options.cluster.identity])
    if (listJson === this.#lastListJson) return
    this.#lastListJson = listJson
    this.#options.log.info({ clientUrls }, 'the members are reached at')
    this.#options.onChange(clientUrls, peerUrls)
  }
}
