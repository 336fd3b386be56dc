/** The response to a long poll or a stream on the fast path. It implements the part of a `node:http` response that watches use. */

import { EventEmitter } from 'node:events'
import type { Socket } from 'node:net'
import type { LongLivedResponse } from '../keys/responses.ts'
import type { PacedResponse } from './pacer.ts'
import { chunkOf, type ResponseRemainder } from './write-response.ts'

/** How much a client may send after its request before the member stops reading. From then on a disconnect goes unnoticed. */
const PIPELINED_MAX = { packets: 64, bytes: 64 * 1024 } as const

export class OpenResponse extends EventEmitter implements LongLivedResponse, PacedResponse {
  writableEnded = false
  readonly socket: Socket
  readonly #send: (rest: ResponseRemainder) => void
  /**
   * The unsent status and headers. They are queued in the pacer like any response. An event that arrives while they wait is sent together
   * with them, which saves a write.
   */
  #head: string
  readonly #pipelined: Buffer[] = []
  #pipelinedBytes = 0

  constructor(socket: Socket, head: string, send: (rest: ResponseRemainder) => void) {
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

  flush(): void {
    if (this.#head !== '') this.write('')
  }

  write(text: string): boolean {
    return this.socket.writable && this.socket.write(this.#takeHead() + chunkOf(text))
  }

  /** Buffers a pipelined packet until the response has ended. */
  bufferPipelined(packet: Buffer): void {
    this.#pipelined.push(packet)
    this.#pipelinedBytes += packet.length
    if (this.#pipelined.length >= PIPELINED_MAX.packets || this.#pipelinedBytes >= PIPELINED_MAX.bytes)
      this.socket.pause()
  }

  end(body = ''): void {
    if (this.writableEnded || !this.socket.writable) return
    this.writableEnded = true
    if (this.#pipelinedBytes > 0) this.socket.pause().unshift(Buffer.concat(this.#pipelined))
    this.#send({ head: this.#takeHead(), body })
    this.emit('close')
  }

  destroy(): void {
    this.flush()
    this.socket.destroy()
  }

  #takeHead(): string {
    const head = this.#head
    this.#head = ''
    return head
  }
}
