/**
 * Keeping up with who is in the cluster.
 *
 * Owns: when to ask the members who they are, whom to ask, and handing on what they say. Leaves to others: the question
 * itself (`list`, a port), remembering it (`cluster-file.ts`).
 */

import type { OwnCluster } from '../../client/failover/own-cluster.ts'
import type { ClusterIdentity } from '../../platform/cluster-identity.ts'

/** One member as the peers list it. */
interface ListedMember {
  readonly peerURLs: readonly string[]
  readonly clientURLs: readonly string[]
}

export interface MemberList {
  readonly identity?: ClusterIdentity | undefined
  readonly members: readonly ListedMember[]
}

export interface MembershipOptions {
  /** Where to begin: at least one. */
  readonly peerUrls: readonly string[]
  /** Where the settings say that members are. Only these may lead to another cluster. */
  readonly givenUrls: readonly string[]
  /** The same as it is now, where that may change. Asked when none of the known members answers. */
  readonly findPeers?: (() => Promise<readonly string[]>) | undefined
  readonly refreshMs: number
  /** Asks at one peer URL. Rejects when there is no answer. */
  readonly list: (peerUrl: string) => Promise<MemberList>
  /** Decides whose list counts. */
  readonly cluster: Pick<OwnCluster, 'identity' | 'matches' | 'accepts'>
  /** Called with what was learned, whenever it is news. */
  readonly learned: (clientUrls: readonly string[], peerUrls: readonly string[]) => void
  readonly log: {
    info(fields: object, message: string): void
    warn(fields: object, message: string): void
  }
}

/** How often the members are asked while no client URL is known, or when somebody could not reach them. Milliseconds. */
const HURRY_MS = 1000

export class Membership {
  readonly #options: MembershipOptions
  #peerUrls: readonly string[]
  #givenUrls: readonly string[]
  #known = ''
  #hasClients = false
  /** Why nobody answered in the last round, as the log has it. */
  #silence = ''
  #asking: Promise<void> | undefined
  #lastAskedMs = 0
  #timer: NodeJS.Timeout | undefined
  #stopped = false

  constructor(options: MembershipOptions) {
    this.#options = options
    this.#peerUrls = options.peerUrls
    this.#givenUrls = options.givenUrls
  }

  /** Asks now, unless it does already, and from then on every so often. */
  refresh(): Promise<void> {
    clearTimeout(this.#timer)
    this.#asking ??= this.#ask().finally(() => (this.#asking = undefined))
    return this.#asking
  }

  /** Whether the settings name that URL, or one with its origin. */
  isGiven(url: string): boolean {
    const origin = URL.parse(url)?.origin
    return this.#givenUrls.some((given) => URL.parse(given)?.origin === origin)
  }

  stop(): void {
    this.#stopped = true
    clearTimeout(this.#timer)
  }

  /** No member could be reached: who is in the cluster may have changed. */
  hurry(): void {
    if (this.#stopped || this.#asking !== undefined) return
    clearTimeout(this.#timer)
    this.#later(Math.max(0, this.#lastAskedMs + HURRY_MS - performance.now()))
  }

  #later(ms: number): void {
    this.#timer = setTimeout(() => void this.refresh(), ms)
  }

  async #ask(): Promise<void> {
    this.#lastAskedMs = performance.now()
    const reasons: string[] = []
    const members =
      (await this.#firstAnswer(this.#peerUrls, reasons)) ?? (await this.#firstAnswer(await this.#otherPeers(), reasons))
    if (this.#stopped) return
    if (members !== undefined) this.#take(members)
    else if (reasons.join('; ') !== this.#silence) {
      this.#options.log.warn(
        { peerUrls: this.#peerUrls, reason: reasons.join('; ') },
        'no member says who is in the cluster: asking again',
      )
    }
    this.#silence = members === undefined ? reasons.join('; ') : ''
    this.#later(this.#hasClients ? this.#options.refreshMs : HURRY_MS)
  }

  async #otherPeers(): Promise<readonly string[]> {
    if (this.#stopped) return []
    const askedAsGiven = this.#peerUrls.filter((url) => this.isGiven(url))
    this.#givenUrls = (await this.#options.findPeers?.().catch(() => undefined)) ?? this.#givenUrls
    return this.#givenUrls.filter((url) => !askedAsGiven.includes(url))
  }

  async #firstAnswer(peerUrls: readonly string[], reasons: string[]): Promise<readonly ListedMember[] | undefined> {
    const { cluster } = this.#options
    const foreign = new Map<string, MemberList & { readonly identity: ClusterIdentity }>()
    for (const peerUrl of peerUrls) {
      try {
        const { members, identity = { clusterId: '' } } = await this.#options.list(peerUrl)
        if (this.#stopped) return undefined
        if (members.length === 0) reasons.push(`${peerUrl} lists no members`)
        else if (cluster.matches(peerUrl, identity)) return members
        else foreign.set(peerUrl, { members, identity })
      } catch (error) {
        reasons.push((error as Error).message)
      }
      if (this.#stopped) return undefined
    }
    // Last, because just after a start no client URL is known at which our own cluster could show that it is healthy.
    for (const [peerUrl, { members, identity }] of foreign) {
      if (await cluster.accepts(peerUrl, identity)) return members
      reasons.push(`${peerUrl} belongs to another cluster`)
    }
    return undefined
  }

  #take(members: readonly ListedMember[]): void {
    const clientUrls = members.flatMap(({ clientURLs }) => clientURLs)
    const peerUrls = members.flatMap(({ peerURLs }) => peerURLs)
    if (peerUrls.length > 0) this.#peerUrls = peerUrls
    this.#hasClients = clientUrls.length > 0
    const known = JSON.stringify([clientUrls, peerUrls, this.#options.cluster.identity])
    if (known === this.#known) return
    this.#known = known
    this.#options.log.info({ clientUrls }, 'the members are reached at')
    this.#options.learned(clientUrls, peerUrls)
  }
}
