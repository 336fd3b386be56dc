/**
 * The addresses of host names, for all connections of this process.
 *
 * Owns: one look-up at a time for each name, and the last good answer. A look-up cannot be cancelled, and holds a thread of the pool that also
 * writes to the disk. libuv gives look-ups two of its four. Names that were slow take turns on one of those, so the other stays free.
 *
 * "No such name" ends the use of an instance's address, since a stranger may have it next and nothing would tell. A member's address stays:
 * whoever answers there says which cluster it is of, and one mistake in a zone must not cost the quorum and every registration.
 */
import dns, { type LookupAddress } from 'node:dns'
import { isIP, type LookupFunction } from 'node:net'

/** An answer serves all connections that are made within so many milliseconds. */
const FRESH_MS = 500
/** A look-up that takes longer is slow, and whoever has an earlier answer goes on with that. */
const SLOW_MS = 250
/** The shortest timeout that a resolver can have, and how long one is reported. */
const TIMED_OUT_MS = 1_000
const REPORTED_MS = 10 * 60_000
/** More: the name that was first asked for is forgotten. */
const NAMES_MAX = 1_000
/** Node.js reports a name without addresses so too. */
const NO_SUCH_NAME = 'ENOTFOUND'

type Addresses = readonly LookupAddress[]

interface Name {
  good?: Addresses
  goodAtMs: number
  /** The last answer was that it does not exist. A timeout is no answer. */
  isGone?: boolean
  isSlow: boolean
  /** When a look-up last took so long that a name server must have timed out. */
  timedOutAtMs?: number
  asking?: Promise<Addresses> | undefined
}

/** Whoever waited has given up, but the look-up goes on. */
export class LookupPending extends Error {}

export class HostNames {
  readonly #ask: (host: string) => Promise<Addresses>
  readonly #names = new Map<string, Name>()
  #slowLine: Promise<unknown> = Promise.resolve()

  constructor(ask = (host: string): Promise<Addresses> => dns.promises.lookup(host, { all: true })) {
    this.#ask = ask
  }

  /** How many names have met a timeout lately. */
  get slowCount(): number {
    const sinceMs = performance.now() - REPORTED_MS
    return [...this.#names.values()].filter(({ timedOutAtMs = sinceMs }) => timedOutAtMs > sinceMs).length
  }

  /** The present addresses if they come soon, and otherwise the last good ones. Rejects only where there never were any. */
  async addressesOf(host: string): Promise<Addresses> {
    const name = this.#nameOf(host)
    const { good } = name
    if (good !== undefined && performance.now() - name.goodAtMs < FRESH_MS) return good
    const asking = this.lookUp(host)
    if (good === undefined) return asking
    const found = await within(
      name.isSlow ? 0 : SLOW_MS,
      asking.catch(() => good),
    )
    name.isSlow ||= found === undefined && name.asking !== undefined
    return found ?? good
  }

  /** As `addressesOf`, but rejects from the answer "no such name" on, until the name is found again. */
  async addressesOfInstance(host: string): Promise<Addresses> {
    const found = await (this.isGone(host) ? this.lookUp(host) : this.addressesOf(host))
    if (!this.isGone(host)) return found
    throw Object.assign(new Error(`getaddrinfo ${NO_SUCH_NAME} ${host}`), { code: NO_SUCH_NAME })
  }

  isGone(host: string): boolean {
    return this.#names.get(host)?.isGone === true
  }

  /** What the system says now, a failure too. */
  lookUp(host: string): Promise<Addresses> {
    const name = this.#nameOf(host)
    if (name.asking !== undefined) return name.asking
    name.asking = (name.isSlow ? this.#slowLine : Promise.resolve()).then(() => this.#askNow(host, name))
    if (name.isSlow) this.#slowLine = name.asking.catch(() => {})
    return name.asking
  }

  /**
   * Resolves when a connection to that URL will not have to wait for its name. Call it before a connect timeout begins.
   *
   * @param waitMsMax After it this rejects. The look-up goes on, and serves the next attempt.
   */
  async prepare(url: string, waitMsMax?: number): Promise<void> {
    const host = new URL(url).hostname
    if (host.startsWith('[') || isIP(host) !== 0) return
    const asking = this.addressesOf(host)
    if (await (waitMsMax === undefined ? asking : within(waitMsMax, asking))) return
    throw new LookupPending(`the look-up of ${host} has not finished: check the name servers`)
  }

  /** For the option `lookup` of a socket to a member. */
  readonly lookup: LookupFunction = lookupBy((host) => this.addressesOf(host))
  /** The same for checks and traffic. */
  readonly lookupInstance: LookupFunction = lookupBy((host) => this.addressesOfInstance(host))

  async #askNow(host: string, name: Name): Promise<Addresses> {
    const beganMs = performance.now()
    try {
      name.good = await this.#ask(host)
      name.goodAtMs = performance.now()
      name.isGone = false
      return name.good
    } catch (error) {
      name.isGone ||= (error as NodeJS.ErrnoException).code === NO_SUCH_NAME
      throw error
    } finally {
      name.isSlow = performance.now() - beganMs > SLOW_MS
      if (performance.now() - beganMs >= TIMED_OUT_MS) name.timedOutAtMs = performance.now()
      name.asking = undefined
    }
  }

  #nameOf(host: string): Name {
    const name = this.#names.get(host) ?? { goodAtMs: 0, isSlow: false }
    const [oldest = host] = this.#names.set(host, name).keys()
    if (this.#names.size > NAMES_MAX) this.#names.delete(oldest)
    return name
  }
}

export const hostNames = new HostNames()

function lookupBy(addressesOf: (host: string) => Promise<Addresses>): LookupFunction {
  return (host, { all }, done) => {
    addressesOf(host).then(
      (found) => (all === true ? done(null, [...found]) : done(null, found[0]?.address ?? '', found[0]?.family)),
      (error: Error) => done(error, ''),
    )
  }
}

/** Undefined: the look-up takes longer. It goes on. */
export function within<T>(ms: number, work: Promise<T>): Promise<T | undefined> {
  return new Promise((done, failed) => {
    const timer = setTimeout(() => done(undefined), ms)
    work.then(done, failed).finally(() => clearTimeout(timer))
  })
}
