/**
 * Which cluster a client or a proxy belongs to, when its addresses lead to more than one.
 *
 * Owns: the cluster's id, and the decision to follow another. Leaves to others: the requests (a port), and moving on from a stranger.
 *
 * A restored cluster has a new id, and so has a stranger at the address of a former member. Only the old cluster can tell them apart: as long
 * as one of its members is healthy, it stays ours.
 */
import { ENDPOINTS_MAX } from './choice.ts'

/** A cluster that has run beside ours is followed only when ours has been down for so long. An election is shorter. Milliseconds. */
const DOWN_MS_MIN = 10_000
/** While ours is thought to be down, its answers lead to another look this often. */
const LOOK_AGAIN_MS = 1_000

export interface OwnClusterPort {
  /** Client URLs. */
  urls(): readonly string[]
  /** A GET without a login, in a bounded time. Undefined: it was not answered with 200. */
  probe(url: string, target: string): Promise<{ readonly clusterId: string } | undefined>
}

export class OwnCluster {
  readonly #port: OwnClusterPort
  /** The id with which each URL was refused. Beyond `ENDPOINTS_MAX` they are forgotten, and found again. */
  readonly #strangers = new Map<string, string>()
  #id = ''
  #looking: Promise<number | undefined> | undefined
  #down: { readonly sinceMs: number; readonly seenMs: number } | undefined

  constructor(port: OwnClusterPort) {
    this.#port = port
  }

  /** The first that was heard, until another is followed. Empty: none yet. */
  get id(): string {
    return this.#id
  }

  /** Whether an answer with this id needs no further look. An answer without one says nothing. */
  matches(clusterId: string): boolean {
    this.#id ||= clusterId
    // Or two short outages would count as a long one.
    if (this.#down !== undefined && clusterId === this.#id && performance.now() - this.#down.seenMs > LOOK_AGAIN_MS)
      void this.#look()
    return clusterId === '' || clusterId === this.#id
  }

  isStranger(url: string): boolean {
    return this.#strangers.has(url)
  }

  /** Whether an answer counts: it comes from our cluster, or from the one that is ours from now on. */
  async accepts(url: string, clusterId: string): Promise<boolean> {
    if (!this.matches(clusterId)) {
      const downMs = await this.#look(url)
      const isKnown = [...this.#strangers.values()].includes(clusterId)
      if (downMs === undefined || (isKnown && downMs < DOWN_MS_MIN)) {
        if (this.#strangers.size >= ENDPOINTS_MAX) this.#strangers.clear()
        this.#strangers.set(url, clusterId)
        return false
      }
      this.#id = clusterId
      this.#down = undefined
      this.#strangers.clear()
    }
    this.#strangers.delete(url)
    return true
  }

  /** Asks a server whose it is, before it gets a request or a login. */
  async admits(url: string): Promise<boolean> {
    const clusterId = await this.#idAt(url)
    return clusterId !== undefined && this.accepts(url, clusterId)
  }

  #look(except = ''): Promise<number | undefined> {
    this.#looking ??= this.#downMs(except).finally(() => (this.#looking = undefined))
    return this.#looking
  }

  /** For how long our cluster is known to be down. Undefined: it is healthy. */
  async #downMs(except: string): Promise<number | undefined> {
    const looks = this.#port.urls().map(async (url) => {
      const isOurs = url !== except && (await this.#idAt(url)) === this.#id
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

  async #idAt(url: string): Promise<string | undefined> {
    return (await this.#port.probe(url, '/v2/members'))?.clusterId
  }
}
