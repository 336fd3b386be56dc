/**
 * Who has asked this member lately, and who was refused by a limit. A client is an address.
 *
 * Owns: the counts of the last one or two minutes, and naming a refused client in the log.
 */

import type { ClientJson, ClientsJson } from '../../api.ts'
import type { Log } from '../../platform/logger.ts'

const WINDOW_MS = 60_000
/** Addresses counted in a window. Further ones share the row `others`. */
const CLIENTS_MAX = 20_000
/** Rows of each list, and lines of the log in a window. */
const NAMED_MAX = 10

const ADDRESS = Symbol('address')

/** A connection. One from within this process has no address. */
export interface Peer {
  readonly remoteAddress?: string | undefined
  [ADDRESS]?: string
}

/** Without the prefix that a socket for both families gives to IPv4. It is kept, because a closed socket may not tell any more. */
export function clientOf(peer: Peer): string {
  peer[ADDRESS] ??= peer.remoteAddress?.replace(/^::ffff:/, '') ?? 'local'
  return peer[ADDRESS]
}

export class ClientTable {
  /** Since the start. */
  refusals = 0
  readonly #log: Log
  #current = new Map<string, ClientJson>()
  #previous = new Map<string, ClientJson>()
  #previousFromMs = performance.now()
  #currentFromMs = this.#previousFromMs
  #lines = 0

  constructor(log: Log, closing: AbortSignal) {
    this.#log = log
    const timer = setInterval(() => this.#nextWindow(), WINDOW_MS).unref()
    closing.addEventListener('abort', () => clearInterval(timer), { once: true })
  }

  asked(peer: Peer): void {
    this.#rowOf(peer).requests += 1
  }

  loggedIn(peer: Peer, user: string): void {
    this.#rowOf(peer).user = user
  }

  refused(peer: Peer, limit: string): void {
    const row = this.#rowOf(peer)
    this.refusals += 1
    row.refused += 1
    row.limit = limit
    if (row.refused > 1 || this.#lines >= NAMED_MAX) return
    this.#lines += 1
    this.#log.warn(
      { client: row.address, user: row.user, limit },
      'a limit refuses this client: see "muster status --clients"',
    )
  }

  report(): ClientsJson {
    const rows = new Map(this.#previous)
    for (const [address, now] of this.#current) {
      const before = rows.get(address)
      const { requests = 0, refused = 0 } = before ?? {}
      rows.set(address, { ...before, ...now, requests: requests + now.requests, refused: refused + now.refused })
    }
    const top = (count: 'requests' | 'refused'): ClientJson[] =>
      [...rows.values()]
        .filter((row) => row[count] > 0)
        .sort((a, b) => b[count] - a[count])
        .slice(0, NAMED_MAX)
    const seconds = Math.ceil((performance.now() - this.#previousFromMs) / 1000)
    return { seconds, busiest: top('requests'), refused: top('refused') }
  }

  #rowOf(peer: Peer): ClientJson {
    const known = this.#current.get(clientOf(peer))
    if (known !== undefined) return known
    const address = this.#current.size < CLIENTS_MAX ? clientOf(peer) : 'others'
    const row = this.#current.get(address) ?? { address, requests: 0, refused: 0 }
    this.#current.set(address, row)
    return row
  }

  #nextWindow(): void {
    this.#previous = this.#current
    this.#previousFromMs = this.#currentFromMs
    this.#current = new Map()
    this.#currentFromMs = performance.now()
    this.#lines = 0
  }
}
