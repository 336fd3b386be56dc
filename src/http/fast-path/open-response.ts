/** A long poll or a stream of the fast path. To the watches it looks like a response of `node:http`. */

import { EventEmitter } from 'node:events'
import type { Socket } from 'node:net'
import type { OpenAnswer } from '../keys/reply.ts'
import type { Paced } from './pacer.ts'
import { chunkOf, type Rest } from './wire.ts'

/** What a client may send behind its request before the member stops reading, and so no longer sees it leave. */
const BEHIND_MAX = { packets: 64, bytes: 64 * 1024 } as const

export class OpenResponse extends EventEmitter implements OpenAnswer, Paced {
  writableEnded = false
  readonly socket: Socket
  readonly #send: (rest: Rest) => void
  /** It waits for its turn as any answer does. An event that comes first takes it along, and saves a write. */
  #head: string
  readonly #behind: Buffer[] = []
  #behindBytes = 0

  constructor(socket: Socket, head: string, send: (rest: Rest) => void) {
    super()
    this.#head = head
    this.socket = socket
    this.#send = send
  }

  get destroyed(): boolean {
    return this.socket.destroyed
  }

  get writableNeedDrain(): boolean {
    return this.socket.writableNeedDrain
  }

  proceed(): void {
    if (this.#head !== '') this.write('')
  }

  write(text: string): boolean {
    return this.socket.writable && this.socket.write(this.#takeHead() + chunkOf(text))
  }

  /** Keeps a packet until the answer has ended. */
  hold(packet: Buffer): void {
    this.#behind.push(packet)
    this.#behindBytes += packet.length
    if (this.#behind.length >= BEHIND_MAX.packets || this.#behindBytes >= BEHIND_MAX.bytes) this.socket.pause()
  }

  end(body = ''): void {
    if (this.writableEnded || !this.socket.writable) return
    this.writableEnded = true
    if (this.#behindBytes > 0) this.socket.pause().unshift(Buffer.concat(this.#behind))
    this.#send({ head: this.#takeHead(), body })
    this.emit('close')
  }

  destroy(): void {
    this.proceed()
    this.socket.destroy()
  }

  #takeHead(): string {
    const head = this.#head
    this.#head = ''
    return head
  }
}
