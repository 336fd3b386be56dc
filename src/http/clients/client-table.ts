/**
 * Counts the requests and refusals of each client address over the last one to two minutes, and logs clients that a limit has refused.
 */

import type { ClientJson, ClientsJson } from '../../api.ts'
import type { Log } from '../../platform/logger.ts'

const WINDOW_MS = 60_000
/** The most addresses tracked per window. Further addresses share the row `others`. */
const CLIENTS_MAX = 20_000
/** The most rows in each list of the report, and the most log lines per window. */
const LISTED_MAX = 10

const ADDRESS = Symbol('address')

/** A client connection. In-process connections have no address. */
export interface ClientSocket {
  readonly remoteAddress?: string | undefined
  /** The client's normalized address, cached by `clientOf`. */
  [ADDRESS]?: string
}

/**
 * Returns the client's address, without the `::ffff:` prefix of dual-stack sockets. It is cached, because a closed socket may no longer
 * report it.
 */
export function clientOf(socket: ClientSocket): string {
  socket[ADDRESS] ??= socket.remoteAddress?.replace(/^::ffff:/, '') ?? 'local'
  return socket[ADDRESS]
}

export class ClientTable {
  /** The total since startup. */
  refusals = 0
  readonly #log: Log
  #current = new Map<string, ClientJson>()
  #previous = new Map<string, ClientJson>()
  #previousFromMs = performance.now()
  #currentFromMs = this.#previousFromMs
  #linesLogged = 0

  constructor(log: Log, closing: AbortSignal) {
    this.#log = log
    const timer = setInterval(() => this.#nextWindow(), WINDOW_MS).unref()
    closing.addEventListener('abort', () => clearInterval(timer), { once: true })
  }

  recordRequest(socket: ClientSocket): void {
    this.#rowOf(socket).requests += 1
  }

  recordLogin(socket: ClientSocket, user: string): void {
    this.#rowOf(socket).user = user
  }

  recordRefusal(socket: ClientSocket, limit: string): void {
    const row = this.#rowOf(socket)
    this.refusals += 1
    row.refused += 1
    row.limit = limit
    if (row.refused > 1 || this.#linesLogged >= LISTED_MAX) return
    this.#linesLogged += 1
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
        .slice(0, LISTED_MAX)
    const seconds = Math.ceil((performance.now() - this.#previousFromMs) / 1000)
    return { seconds, busiest: top('requests'), refused: top('refused') }
  }

  #rowOf(socket: ClientSocket): ClientJson {
    const known = this.#current.get(clientOf(socket))
    if (known !== undefined) return known
    const address = this.#current.size < CLIENTS_MAX ? clientOf(socket) : 'others'
    const row = this.#current.get(address) ?? { address, requests: 0, refused: 0 }
    this.#current.set(address, row)
    return row
  }

  #nextWindow(): void {
    this.#previous = this.#current
    this.#previousFromMs = this.#currentFromMs
    this.#current = new Map()
    this.#currentFromMs = performance.now()
    this.#linesLogged = 0
  }
}
