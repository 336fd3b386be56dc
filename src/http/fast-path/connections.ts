/**
 * Connections whose plain requests are served without `node:http`, at half the cost: no objects for request and response, no streams, no
 * events but the socket's own.
 *
 * Owns: all of them together: the look for slow clients, and the end. Leaves to others: one of them (connection), counting connections.
 */
import type { Socket } from 'node:net'
import { type ConnectionOwner, PlainConnection, type PlainConnectionsParts, type Successor } from './connection.ts'
import { Pacer } from './pacer.ts'

export class PlainConnections implements ConnectionOwner {
  readonly parts: PlainConnectionsParts
  readonly pacer = new Pacer()
  readonly #open = new Set<PlainConnection>()
  readonly #look: NodeJS.Timeout
  #isClosing = false

  constructor(parts: PlainConnectionsParts) {
    this.parts = parts
    this.#look = setInterval(() => this.#lookForSlow(), parts.limits.slowLookMs)
    this.#look.unref()
  }

  /** Answers end their connections from now on. */
  get isClosing(): boolean {
    return this.#isClosing
  }

  take(socket: Socket, successor: Successor): void {
    this.pacer.accepted()
    this.#open.add(new PlainConnection(this, socket, successor))
  }

  leave(connection: PlainConnection): void {
    this.#open.delete(connection)
  }

  /** Closes connections on which nothing is under way, and from now on each with its next answer. */
  closeIdle(): void {
    this.#isClosing = true
    clearInterval(this.#look)
    for (const connection of this.#open) connection.closeIfIdle()
  }

  closeAll(): void {
    for (const { socket } of this.#open) socket.destroy()
  }

  #lookForSlow(): void {
    const openedMsMin = performance.now() - this.parts.limits.headMsMax
    for (const connection of this.#open) connection.look(openedMsMin)
  }
}
