/**
 * The set of a server's fast-path connections, with their timeout checks and shutdown.
 *
 * The fast path serves common requests without `node:http`, at half the cost: it creates no request or response objects and no streams, and
 * uses only the socket's own events.
 */
import type { Socket } from 'node:net'
import { ConnectionList } from '../connections/connection-list.ts'
import { type ConnectionOwner, type FallbackServer, FastPathConnection, type FastPathOptions } from './connection.ts'
import { Pacer } from './pacer.ts'

export class FastPathConnections implements ConnectionOwner {
  readonly options: FastPathOptions
  readonly pacer = new Pacer()
  readonly #open = new ConnectionList<FastPathConnection>()
  readonly #timeoutTimer: NodeJS.Timeout
  #isClosing = false

  constructor(options: FastPathOptions) {
    this.options = options
    this.#timeoutTimer = setInterval(() => this.#checkTimeouts(), options.limits.timeoutCheckIntervalMs)
    this.#timeoutTimer.unref()
  }

  /** While true, each connection is closed after its next response. */
  get isClosing(): boolean {
    return this.#isClosing
  }

  add(socket: Socket, fallback: FallbackServer): void {
    this.pacer.onAccept()
    const connection = new FastPathConnection(this, socket, fallback)
    connection.link = this.#open.add(connection)
  }

  remove({ link }: FastPathConnection): void {
    if (link !== undefined) this.#open.remove(link)
  }

  drain(): void {
    this.#isClosing = true
  }

  closeIdle(): void {
    clearInterval(this.#timeoutTimer)
    for (const connection of this.#open.items()) connection.closeIfIdle()
  }

  closeAll(): void {
    for (const { socket } of this.#open.items()) socket.destroy()
  }

  #checkTimeouts(): void {
    const openedMsMin = performance.now() - this.options.limits.headersMsMax
    for (const connection of this.#open.items()) connection.checkTimeouts(openedMsMin)
  }
}
