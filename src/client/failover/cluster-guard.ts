/**
 * Makes sure that a command, agent, proxy or library client stays with the cluster of its given endpoints, which are the URLs that the user
 * configured.
 *
 * - Any other URL is only a hint from a member, and may lead elsewhere from this machine. Each connection to it must first show the same
 * cluster identity.
 * - The client switches to another cluster only at a given endpoint, as after a restore, and only while its own has no healthy member.
 */
import type { Duplex } from 'node:stream'
import type { MemberJson } from '../../api.ts'
import { type ClusterIdentity, describeIdentity, isSameCluster } from '../../platform/cluster-identity.ts'
import { OtherClusterError } from '../transport/failures.ts'
import { ENDPOINTS_MAX } from './endpoint-selector.ts'
import { fetchIdentity, MEMBERS_PATH } from './fetch-identity.ts'

/** If both clusters were seen running, the client switches only after its own has been down this long. An election is shorter. */
const DOWN_MS_MIN = 10_000
/** While our cluster is considered down, a response from it triggers another health check at most this often. */
const RECHECK_MS = 1_000

export interface ClusterGuardClient {
  /** Client URLs. */
  urls(): readonly string[]
  /** Whether the user named that URL, or one with its origin. */
  isGiven(url: string): boolean
  /** A GET without a login, with a timeout. Resolves to undefined unless the status is 200. */
  probe(url: string, target: string): Promise<{ readonly identity: ClusterIdentity } | undefined>
  /** Queries the given endpoints again. For a caller that otherwise uses only other URLs, and would not notice a restore. */
  readonly refresh?: (() => Promise<void>) | undefined
  warn(fields: object, message: string): void
}

/** The check that a transport must run on a new connection before it uses it. */
export type ConnectionGuard = Pick<ClusterGuard, 'needsCheck' | 'check'>

export class ClusterGuard {
  readonly #client: ClusterGuardClient
  /** URLs at which another cluster responded, with that cluster's identity. The map is cleared at `ENDPOINTS_MAX` entries. */
  readonly #foreign = new Map<string, ClusterIdentity>()
  /** URLs that have been logged. The set is cleared at `ENDPOINTS_MAX` entries. */
  readonly #loggedUrls = new Set<string>()
  /** Open connections to URLs that were not given, and whether each has passed its check. The connection pools limit their number. */
  readonly #connections = new Map<Duplex, boolean>()
  #identity: ClusterIdentity | undefined
  #generation = 0
  #healthCheck: Promise<number | undefined> | undefined
  #outage: { readonly sinceMs: number; readonly lastCheckedMs: number } | undefined

  /** @param identity The identity saved by an earlier run. */
  constructor(client: ClusterGuardClient, identity?: ClusterIdentity) {
    this.#client = client
    this.#identity = identity
  }

  /** Our cluster's identity: the first one seen, until the client switches. While it is undefined, no URL has been learned either. */
  get identity(): ClusterIdentity | undefined {
    return this.#identity
  }

  /** How many times the client has switched to another cluster. */
  get generation(): number {
    return this.#generation
  }

  /** Records the identity from a member list. If it has no id, as with etcd 0.4, the listed members must have none either. */
  recordMemberListIdentity(reported: ClusterIdentity): void {
    this.#identity ??= reported
  }

  /** Whether a response is consistent with our cluster's identity. A response without a cluster id always is. */
  matches(url: string, reported: ClusterIdentity): boolean {
    if (reported.clusterId === '') return true
    const own = this.#identity?.clusterId ? this.#identity : reported
    if (!isSameCluster(own, reported)) return false
    // The identity gains details as members are upgraded or replaced: `founding` (the random id of the cluster incarnation) and `disks`
    // (the ids of the data directories). Accept them only from a given endpoint, never from another cluster with the same id.
    const hasNewDetails = reported.founding !== own.founding || reported.disks !== undefined
    this.#identity =
      hasNewDetails && this.#client.isGiven(url)
        ? { clusterId: own.clusterId, founding: reported.founding || own.founding, disks: reported.disks ?? own.disks }
        : own
    // Recheck the health, or two short outages would count as one long one.
    if (this.#outage !== undefined && performance.now() - this.#outage.lastCheckedMs > RECHECK_MS)
      void this.#checkHealth()
    return true
  }

  isForeign(url: string): boolean {
    return this.#foreign.has(url)
  }

  /** Whether to use a response: it comes from our cluster, or from the one that the client now switches to. */
  async acceptsResponse(url: string, reported: ClusterIdentity): Promise<boolean> {
    if (!this.matches(url, reported)) {
      if (!this.#client.isGiven(url) || !(await this.#maySwitchCluster(url, reported))) {
        if (this.#foreign.size >= ENDPOINTS_MAX) this.#foreign.clear()
        this.#foreign.set(url, reported)
        this.#logForeign(url, reported)
        return false
      }
      // A concurrent response may have caused the switch already.
      if (!this.#isOwn(reported)) this.#switchCluster(url, reported)
    }
    this.#foreign.delete(url)
    return true
  }

  /** Checks a server's cluster identity before it gets a request or credentials. */
  async verifyServer(url: string): Promise<boolean> {
    const reported = await this.#identityAt(url)
    return reported !== undefined && this.acceptsResponse(url, reported)
  }

  /** Whether a new connection must pass `check` first. Before the first response, only a given endpoint's redirect can lead elsewhere. */
  needsCheck(origin: string): boolean {
    return this.#identity !== undefined && !this.#client.isGiven(origin)
  }

  /**
   * Verifies that a new connection leads to our cluster, and closes it otherwise. Each connection is checked, because the next one to the
   * same URL may reach another server: containers reuse addresses, and a name may have several.
   *
   * @param timeoutMs 0 if the caller enforces its own timeout.
   * @throws OtherClusterError; IdentityRefusedError; a connection error.
   */
  async check(origin: string, socket: Duplex, timeoutMs: number): Promise<void> {
    const onTimeout = (): void => void socket.destroy(connectTimeout(timeoutMs))
    using _timer = timeoutMs > 0 ? setTimeout(onTimeout, timeoutMs) : undefined
    this.#connections.set(socket, false)
    socket.on('error', () => {}).once('close', () => this.#connections.delete(socket))
    try {
      const reported = await fetchIdentity(origin, socket)
      // Skip the refresh during a health check. The check may be part of a refresh, which would then wait for itself.
      if (!this.#isOwn(reported) && this.#healthCheck === undefined) await this.#client.refresh?.()
      if (!this.#isOwn(reported)) {
        this.#logForeign(origin, reported)
        throw new OtherClusterError()
      }
      if (socket.destroyed) throw socket.errored ?? new Error('it closed the connection')
      this.#connections.set(socket, true)
    } catch (error) {
      socket.destroy()
      throw error
    }
  }

  /** Destroys the connections that are still being checked, since no pool owns them yet. */
  close(): void {
    for (const [socket, hasPassed] of this.#connections) if (!hasPassed) socket.destroy()
  }

  #isOwn(reported: ClusterIdentity): boolean {
    return this.#identity !== undefined && isSameCluster(this.#identity, reported)
  }

  async #maySwitchCluster(url: string, reported: ClusterIdentity): Promise<boolean> {
    const downMs = await this.#checkHealth(url)
    if (this.#isOwn(reported)) return true
    const isKnown = [...this.#foreign].some(([at, known]) => this.#client.isGiven(at) && isSameCluster(known, reported))
    return downMs !== undefined && (!isKnown || downMs >= DOWN_MS_MIN)
  }

  #switchCluster(url: string, reported: ClusterIdentity): void {
    const from = describeIdentity(this.#identity ?? reported)
    this.#client.warn(
      { url, from, to: describeIdentity(reported) },
      `following another cluster: it answers at ${url}, and the former one has no healthy member. That is expected after a restore`,
    )
    this.#identity = reported
    this.#generation += 1
    this.#outage = undefined
    this.#foreign.clear()
    this.#loggedUrls.clear()
    for (const [socket, hasPassed] of this.#connections) if (hasPassed) socket.destroy()
  }

  #logForeign(url: string, reported: ClusterIdentity): void {
    if (this.#loggedUrls.has(url)) return
    if (this.#loggedUrls.size >= ENDPOINTS_MAX) this.#loggedUrls.clear()
    this.#loggedUrls.add(url)
    const advice = this.#client.isGiven(url)
      ? 'Check the endpoints'
      : 'After a restore, give the current members as endpoints. Otherwise check their --advertise-client-urls'
    this.#client.warn(
      { url, cluster: describeIdentity(reported) },
      `not using ${url}: another cluster answers there. ${advice}`,
    )
  }

  #checkHealth(except = ''): Promise<number | undefined> {
    this.#healthCheck ??= this.#measureDowntime(except).finally(() => (this.#healthCheck = undefined))
    return this.#healthCheck
  }

  /** Probes our members. Returns how long our cluster is known to have been down, or undefined if it is healthy. */
  async #measureDowntime(except: string): Promise<number | undefined> {
    const probes = this.#client.urls().map(async (url) => {
      const reported = url === except ? undefined : await this.#identityAt(url)
      const isOurs = reported !== undefined && this.#isOwn(reported)
      if (!isOurs || (await this.#client.probe(url, '/health')) === undefined) throw new Error('no healthy member')
    })
    try {
      await Promise.any(probes)
      this.#outage = undefined
      return undefined
    } catch {
      const lastCheckedMs = performance.now()
      const sinceMs = this.#outage?.sinceMs ?? lastCheckedMs
      this.#outage = { sinceMs, lastCheckedMs }
      return lastCheckedMs - sinceMs
    }
  }

  async #identityAt(url: string): Promise<ClusterIdentity | undefined> {
    return (await this.#client.probe(url, MEMBERS_PATH))?.identity
  }
}

/**
 * The advertised URLs to try if the server that listed them fails. A single-member cluster has none, since the member is that server. Its
 * URL could not be verified on etcd either, where all default single-member clusters have the same id.
 */
export function failoverUrls(members: readonly Partial<MemberJson>[]): readonly string[] {
  return members.length < 2 ? [] : members.flatMap(({ clientURLs }) => clientURLs ?? []).slice(0, ENDPOINTS_MAX)
}

/** Uses undici's code for a connect timeout, which callers already handle. */
function connectTimeout(timeoutMs: number): Error {
  const error = new Error(`it did not say within ${timeoutMs} ms which cluster it belongs to`)
  return Object.assign(error, { code: 'UND_ERR_CONNECT_TIMEOUT' })
}
