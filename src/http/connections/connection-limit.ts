/**
 * How many connections there are, over all listeners of a server.
 *
 * Owns: the count, closing those that are too many, saying so without filling the log, and saying when the files of this process
 * run out, whoever has them.
 */

import type { Duplex } from 'node:stream'
import type { Log } from '../../platform/logger.ts'
import type { ClientTable } from '../clients/client-table.ts'
import { clientOf, type Peer } from '../clients/client-table.ts'
import type { HttpLimits } from '../limits.ts'

/** Between two lines about the same, at least. Milliseconds. */
const WARNING_MS = 1000
/** With fewer descriptors left than this, the next connections may find none. */
const FILES_LEFT_MIN = 4

/** Of the limit. When that is reached, a client with more loses its oldest connection to a client with less. */
const SHARE = 1 / 4

type Connection = Duplex & Peer

/** The open connections of one server. */
export class ConnectionLimit {
  readonly #connectionsMax: number
  readonly #openFilesMax: number
  readonly #refused: RareWarning
  readonly #filesOut: RareWarning
  readonly #failed: RareWarning
  readonly #clients: ClientTable | undefined
  readonly #byClient = new Map<string, Set<Connection>>()
  /** The connections of each client that has more than its share. */
  readonly #heavy = new Set<Set<Connection>>()
  #open = 0

  constructor(
    { connectionsMax, openFilesMax }: Pick<HttpLimits, 'connectionsMax' | 'openFilesMax'>,
    log: Log,
    clients?: ClientTable,
  ) {
    this.#clients = clients
    this.#connectionsMax = connectionsMax
    this.#openFilesMax = openFilesMax
    this.#refused = new RareWarning((refused) => {
      log.warn({ connectionsMax, refused }, 'connections were refused: the connection limit is reached')
    })
    this.#filesOut = new RareWarning(() => {
      log.warn(
        { openFilesMax, connections: this.#open },
        'this process has reached its limit of open files: new connections are reset; raise "ulimit -n" (LimitNOFILE)',
      )
    })
    this.#failed = new RareWarning((failed, error) => {
      log.warn({ err: error, failed }, 'connections could not be accepted')
    })
  }

  /** Those that are open now. */
  get open(): number {
    return this.#open
  }

  /** A listener has accepted one: it is counted while it lasts, or closed at once. */
  take(socket: Connection): void {
    const own = this.#byClient.get(clientOf(socket)) ?? new Set()
    if (this.#open >= this.#connectionsMax) {
      const [heavy = []] = own.size < this.#share ? this.#heavy : []
      const [loser = socket] = heavy
      this.#forget(loser)
      loser.destroy()
      this.#refused.happened()
      this.#clients?.refused(loser, 'connectionsMax')
      if (loser === socket) return
    }
    this.#open += 1
    this.#byClient.set(clientOf(socket), own.add(socket))
    if (own.size > this.#share) this.#heavy.add(own)
    socket.on('close', () => this.#forget(socket))
    // What cannot be accepted for want of a descriptor is reset by libuv without a word. But the system gives the lowest number
    // that is free, so one near the limit says that all below are taken.
    if (descriptorOf(socket) >= this.#openFilesMax - FILES_LEFT_MIN) this.#filesOut.happened()
  }

  #forget(socket: Connection): void {
    const own = this.#byClient.get(clientOf(socket))
    if (own?.delete(socket) !== true) return
    this.#open -= 1
    if (own.size <= this.#share) this.#heavy.delete(own)
    if (own.size === 0) this.#byClient.delete(clientOf(socket))
  }

  get #share(): number {
    return Math.ceil(this.#connectionsMax * SHARE)
  }

  /** A listener that listens could not accept one. */
  failed(error: Error): void {
    this.#failed.happened(error)
  }
}

/** Of what happens often, one line a second with how often it was. */
class RareWarning {
  readonly #say: (times: number, error: Error | undefined) => void
  #times = 0
  #timer: NodeJS.Timeout | undefined

  constructor(say: (times: number, error: Error | undefined) => void) {
    this.#say = say
  }

  happened(error?: Error): void {
    this.#times += 1
    if (this.#timer === undefined) this.#warn(error)
  }

  #warn(error?: Error): void {
    this.#say(this.#times, error)
    this.#times = 0
    this.#timer = setTimeout(() => {
      this.#timer = undefined
      if (this.#times > 0) this.#warn()
    }, WARNING_MS).unref()
  }
}

/** Its file descriptor, which node:net tells nowhere else; -1 for what has none. */
function descriptorOf(socket: Duplex & { readonly _handle?: { readonly fd?: number } | null }): number {
  return socket._handle?.fd ?? -1
}
