/**
 * Limits the number of connections across all listeners of a server.
 *
 * Closes excess connections with a rate-limited warning. Also warns when the process is about to run out of file descriptors, whatever is
 * using them.
 */

import type { Duplex } from 'node:stream'
import type { Log } from '../../platform/logger.ts'
import type { ClientTable } from '../clients/client-table.ts'
import { type ClientSocket, clientOf } from '../clients/client-table.ts'
import type { HttpLimits } from '../limits.ts'
import { ConnectionList, type Link } from './connection-list.ts'

/** The minimum time between two warnings of the same kind. */
const WARNING_INTERVAL_MS = 1000
/** With fewer free descriptors than this, the next connections may fail. */
const FILES_LEFT_MIN = 4

/** A client's fair share of the limit. At the limit, a client above its share loses its oldest connection to a client below it. */
const FAIR_SHARE = 1 / 4

type ClientConnection = Duplex & ClientSocket

/** The open connections of one server. */
export class ConnectionLimit {
  readonly #connectionsMax: number
  readonly #openFilesMax: number
  readonly #refusedWarning: ThrottledWarning
  readonly #outOfFilesWarning: ThrottledWarning
  readonly #acceptWarning: ThrottledWarning
  readonly #clients: ClientTable | undefined
  readonly #byClient = new Map<string, ConnectionList<ClientConnection>>()
  /** The connections of each client that has more than its share. */
  readonly #overShare = new Set<ConnectionList<ClientConnection>>()
  #open = 0

  constructor(
    { connectionsMax, openFilesMax }: Pick<HttpLimits, 'connectionsMax' | 'openFilesMax'>,
    log: Log,
    clients?: ClientTable,
  ) {
    this.#clients = clients
    this.#connectionsMax = connectionsMax
    this.#openFilesMax = openFilesMax
    this.#refusedWarning = new ThrottledWarning((refused) => {
      log.warn({ connectionsMax, refused }, 'connections were refused: the connection limit is reached')
    })
    this.#outOfFilesWarning = new ThrottledWarning(() => {
      log.warn(
        { openFilesMax, connections: this.#open },
        'this process has reached its limit of open files: new connections are reset; raise "ulimit -n" (LimitNOFILE)',
      )
    })
    this.#acceptWarning = new ThrottledWarning((failed, error) => {
      log.warn({ err: error, failed }, 'connections could not be accepted')
    })
  }

  /** The number of open connections. */
  get open(): number {
    return this.#open
  }

  /** Counts a newly accepted connection until it closes, or closes it immediately if there is no capacity. */
  admit(socket: ClientConnection): void {
    const clientConnections = this.#byClient.get(clientOf(socket)) ?? new ConnectionList()
    if (this.#open >= this.#connectionsMax) {
      const [overShare] = clientConnections.size < this.#fairShare ? this.#overShare : []
      const oldest = overShare?.oldest
      if (oldest !== undefined) this.#forget(oldest)
      const evicted = oldest?.item ?? socket
      evicted.destroy()
      this.#refusedWarning.record()
      this.#clients?.recordRefusal(evicted, 'connectionsMax')
      if (evicted === socket) return
    }
    this.#open += 1
    const link = clientConnections.add(socket)
    this.#byClient.set(clientOf(socket), clientConnections)
    if (clientConnections.size > this.#fairShare) this.#overShare.add(clientConnections)
    socket.on('close', () => this.#forget(link))
    // libuv silently resets connections that cannot be accepted for lack of a descriptor. But the kernel assigns the lowest free number, so
    // a descriptor near the limit shows that all lower ones are in use.
    if (descriptorOf(socket) >= this.#openFilesMax - FILES_LEFT_MIN) this.#outOfFilesWarning.record()
  }

  #forget(link: Link<ClientConnection>): void {
    const { list: clientConnections, item: socket } = link
    if (clientConnections === undefined) return
    clientConnections.remove(link)
    this.#open -= 1
    if (clientConnections.size <= this.#fairShare) this.#overShare.delete(clientConnections)
    if (clientConnections.size === 0) this.#byClient.delete(clientOf(socket))
  }

  get #fairShare(): number {
    return Math.ceil(this.#connectionsMax * FAIR_SHARE)
  }

  /** Reports that a listener failed to accept a connection. */
  onAcceptError(error: Error): void {
    this.#acceptWarning.record(error)
  }
}

/** Logs a recurring event at most once a second, with the number of occurrences. */
class ThrottledWarning {
  readonly #log: (times: number, error: Error | undefined) => void
  #times = 0
  #timer: NodeJS.Timeout | undefined

  constructor(log: (times: number, error: Error | undefined) => void) {
    this.#log = log
  }

  record(error?: Error): void {
    this.#times += 1
    if (this.#timer === undefined) this.#warn(error)
  }

  #warn(error?: Error): void {
    this.#log(this.#times, error)
    this.#times = 0
    this.#timer = setTimeout(() => {
      this.#timer = undefined
      if (this.#times > 0) this.#warn()
    }, WARNING_INTERVAL_MS).unref()
  }
}

/** Returns the socket's file descriptor, or -1 if it has none. node:net has no public API for it. */
function descriptorOf(socket: Duplex & { readonly _handle?: { readonly fd?: number } | null }): number {
  return socket._handle?.fd ?? -1
}
