/**
 * Which cluster a command, an agent, a proxy or the library talks to. The endpoints that the user gave decide.
 *
 * - Any other URL is a hint from a member, and may lead elsewhere from here. Each connection to it must first show the same identity.
 * - Another cluster is followed only at a given endpoint, as after a restore, and only while ours has no healthy member.
 *
 * Leaves to others: comparing identities (`platform/cluster-identity.ts`), requests (a port), and moving on from a stranger.
 */
import type { Duplex } from 'node:stream'
import type { MemberJson } from '../../api.ts'
import { type ClusterIdentity, describeIdentity, isSameCluster } from '../../platform/cluster-identity.ts'
import { Stranger } from '../transport/failures.ts'
import { ENDPOINTS_MAX } from './choice.ts'
import { fetchIdentity, MEMBERS } from './fetch-identity.ts'

/** A cluster that has run beside ours is followed only when ours has been down for so long. An election is shorter. Milliseconds. */
const DOWN_MS_MIN = 10_000
/** While ours is thought to be down, its answers lead to another look this often. */
const LOOK_AGAIN_MS = 1_000

export interface OwnClusterPort {
  /** Client URLs. */
  urls(): readonly string[]
  /** Whether the user named that URL, or one with its origin. */
  isGiven(url: string): boolean
  /** A GET without a login, in a bounded time. Undefined: it was not answered with 200. */
  probe(url: string, target: string): Promise<{ readonly identity: ClusterIdentity } | undefined>
  /** Asks the given endpoints again, for a caller that sends its requests only to other URLs and would not notice a restore. */
  readonly refresh?: (() => Promise<void>) | undefined
  warn(fields: object, message: string): void
}

/** What opens connections has to ask before it uses one. */
export type ConnectionGuard = Pick<OwnCluster, 'needsCheck' | 'check'>

export class OwnCluster {
  readonly #port: OwnClusterPort
  /** The identity with which each URL was refused. Beyond `ENDPOINTS_MAX` they are forgotten, and found again. */
  readonly #strangers = new Map<string, ClusterIdentity>()
  /** URLs that the log has reported, with the same bound. */
  readonly #reported = new Set<string>()
  /** Open connections to URLs that were not given, with whether they have passed their check. Their owners bound them. */
  readonly #connections = new Map<Duplex, boolean>()
  #identity: ClusterIdentity | undefined
  #generation = 0
  #looking: Promise<number | undefined> | undefined
  #down: { readonly sinceMs: number; readonly seenMs: number } | undefined

  /** @param identity as it was saved by an earlier run. */
  constructor(port: OwnClusterPort, identity?: ClusterIdentity) {
    this.#port = port
    this.#identity = identity
  }

  /** The first that was heard, until another is followed. Undefined: none yet, so no URL has been learned either. */
  get identity(): ClusterIdentity | undefined {
    return this.#identity
  }

  /** How often another cluster was followed. */
  get generation(): number {
    return this.#generation
  }

  /** A server has listed the members. If it showed no id, as etcd 0.4 does, then those members must show none either. */
  noteMemberList(seen: ClusterIdentity): void {
    this.#identity ??= seen
  }

  /** Whether a response needs no further look. One without a cluster id says nothing. */
  matches(url: string, seen: ClusterIdentity): boolean {
    if (seen.clusterId === '') return true
    const own = this.#identity?.clusterId ? this.#identity : seen
    if (!isSameCluster(own, seen)) return false
    // An upgraded member shows more than before, and members come and go. A twin must not be the one who fills those gaps.
    const isNews = seen.founding !== own.founding || seen.disks !== undefined
    this.#identity =
      isNews && this.#port.isGiven(url)
        ? { clusterId: own.clusterId, founding: seen.founding || own.founding, disks: seen.disks ?? own.disks }
        : own
    // Or two short outages would count as a long one.
    if (this.#down !== undefined && performance.now() - this.#down.seenMs > LOOK_AGAIN_MS) void this.#look()
    return true
  }

  isStranger(url: string): boolean {
    return this.#strangers.has(url)
  }

  /** Whether a response counts: it comes from our cluster, or from the one that is ours from now on. */
  async accepts(url: string, seen: ClusterIdentity): Promise<boolean> {
    if (!this.matches(url, seen)) {
      if (!this.#port.isGiven(url) || !(await this.#mayFollow(url, seen))) {
        if (this.#strangers.size >= ENDPOINTS_MAX) this.#strangers.clear()
        this.#strangers.set(url, seen)
        this.#report(url, seen)
        return false
      }
      // Several responses may have waited for the same verdict.
      if (!this.#isOwn(seen)) this.#follow(url, seen)
    }
    this.#strangers.delete(url)
    return true
  }

  /** Asks a server whose it is, before it gets a request or a login. */
  async admits(url: string): Promise<boolean> {
    const seen = await this.#identityAt(url)
    return seen !== undefined && this.accepts(url, seen)
  }

  /** Whether a new connection must pass `check` first. Before the first response, only a given endpoint's redirect can lead elsewhere. */
  needsCheck(origin: string): boolean {
    return this.#identity !== undefined && !this.#port.isGiven(origin)
  }

  /**
   * Makes sure that a new connection leads to our cluster, or closes it. It is the connection that is checked and not its URL, because the
   * next one may reach another server: containers reuse addresses, and a name may have several.
   *
   * @param timeoutMs 0: the caller closes a connection that takes too long.
   * @throws Stranger; IdentityRefused; what the connection throws.
   */
  async check(origin: string, socket: Duplex, timeoutMs: number): Promise<void> {
    const overdue = (): void => void socket.destroy(connectTimeout(timeoutMs))
    using _timer = timeoutMs > 0 ? setTimeout(overdue, timeoutMs) : undefined
    this.#connections.set(socket, false)
    socket.on('error', () => {}).once('close', () => this.#connections.delete(socket))
    try {
      const seen = await fetchIdentity(origin, socket)
      // A look is part of a refresh, and cannot wait for it.
      if (!this.#isOwn(seen) && this.#looking === undefined) await this.#port.refresh?.()
      if (!this.#isOwn(seen)) {
        this.#report(origin, seen)
        throw new Stranger()
      }
      if (socket.destroyed) throw socket.errored ?? new Error('it closed the connection')
      this.#connections.set(socket, true)
    } catch (error) {
      socket.destroy()
      throw error
    }
  }

  /** Ends the checks in progress. Nobody else has those connections yet. */
  close(): void {
    for (const [socket, hasPassed] of this.#connections) if (!hasPassed) socket.destroy()
  }

  #isOwn(seen: ClusterIdentity): boolean {
    return this.#identity !== undefined && isSameCluster(this.#identity, seen)
  }

  async #mayFollow(url: string, seen: ClusterIdentity): Promise<boolean> {
    const downMs = await this.#look(url)
    if (this.#isOwn(seen)) return true
    const isKnown = [...this.#strangers].some(([at, known]) => this.#port.isGiven(at) && isSameCluster(known, seen))
    return downMs !== undefined && (!isKnown || downMs >= DOWN_MS_MIN)
  }

  #follow(url: string, seen: ClusterIdentity): void {
    const from = describeIdentity(this.#identity ?? seen)
    this.#port.warn(
      { url, from, to: describeIdentity(seen) },
      `following another cluster: it answers at ${url}, and the former one has no healthy member. That is expected after a restore`,
    )
    this.#identity = seen
    this.#generation += 1
    this.#down = undefined
    this.#strangers.clear()
    this.#reported.clear()
    for (const [socket, hasPassed] of this.#connections) if (hasPassed) socket.destroy()
  }

  #report(url: string, seen: ClusterIdentity): void {
    if (this.#reported.has(url)) return
    if (this.#reported.size >= ENDPOINTS_MAX) this.#reported.clear()
    this.#reported.add(url)
    const advice = this.#port.isGiven(url) ? 'Check the endpoints' : "Check the members' --advertise-client-urls"
    this.#port.warn(
      { url, cluster: describeIdentity(seen) },
      `not using ${url}: another cluster answers there. ${advice}`,
    )
  }

  #look(except = ''): Promise<number | undefined> {
    this.#looking ??= this.#downMs(except).finally(() => (this.#looking = undefined))
    return this.#looking
  }

  /** For how long our cluster is known to be down. Undefined: it is healthy. */
  async #downMs(except: string): Promise<number | undefined> {
    const looks = this.#port.urls().map(async (url) => {
      const seen = url === except ? undefined : await this.#identityAt(url)
      const isOurs = seen !== undefined && this.#isOwn(seen)
      if (!isOurs || (await this.#port.probe(url, '/health')) === undefined) throw new Error('no healthy member')
    })
    try {
      await Promise.any(looks)
      this.#down = undefined
      return undefined
    } catch {
      const seenMs = performance.now()
      const sinceMs = this.#down?.sinceMs ?? seenMs
      this.#down = { sinceMs, seenMs }
      return seenMs - sinceMs
    }
  }

  async #identityAt(url: string): Promise<ClusterIdentity | undefined> {
    return (await this.#port.probe(url, MEMBERS))?.identity
  }
}

/**
 * The advertised URLs that are worth trying when the server that listed them fails. A lone member has none: it is that server. Nor could its
 * URL be checked against etcd, where all lone members with the defaults have one id.
 */
export function failoverUrls(members: readonly Partial<MemberJson>[]): readonly string[] {
  return members.length < 2 ? [] : members.flatMap(({ clientURLs }) => clientURLs ?? []).slice(0, ENDPOINTS_MAX)
}

/** With undici's code, which callers know from a connection that is not accepted. */
function connectTimeout(timeoutMs: number): Error {
  const error = new Error(`it did not say within ${timeoutMs} ms which cluster it belongs to`)
  return Object.assign(error, { code: 'UND_ERR_CONNECT_TIMEOUT' })
}
