/**
 * Takes single requests of a connection through `node:http`, and gives the connection back after each.
 *
 * Owns: knowing that Node's parser stands between two requests. It does if it got exactly the bytes that the head announced, calls that
 * request complete, and has answered it. In every other case it keeps the connection, so the two readers never differ on where a request ends.
 */
import type { ServerResponse } from 'node:http'
import type { Duplex } from 'node:stream'
import { RelayedConnection } from '../connections/relayed-connection.ts'

export class Detour extends RelayedConnection {
  readonly #giveBack: () => void
  /** Of the body. Negative: the connection will not be given back. */
  #missingBytes = 0
  #response: ServerResponse | undefined

  constructor(socket: Duplex, giveBack: () => void) {
    super(socket)
    this.#giveBack = giveBack
  }

  /** Whether what the socket reads belongs here. */
  get isInUse(): boolean {
    return this.isAttached
  }

  begin(packet: Buffer, missingBytes: number): void {
    this.isAttached = true
    this.#missingBytes = missingBytes
    this.socket.resume()
    super.receive(packet)
  }

  override receive(chunk: Buffer | null): void {
    if (chunk !== null && this.#missingBytes === 0 && this.#response?.writableEnded === true) {
      // Over TLS a quick client asks again before Node.js has reported that the answer is sent.
      this.socket.pause().unshift(chunk)
      return
    }
    this.#missingBytes -= chunk?.length ?? Number.POSITIVE_INFINITY
    super.receive(chunk)
  }

  /** For each request that `node:http` has read here. */
  attend(response: ServerResponse): void {
    if (this.#response !== undefined) this.#missingBytes = -1
    if (this.#missingBytes < 0) return
    this.#response = response
    response.on('close', this.#onAnswered)
  }

  readonly #onAnswered = (): void => {
    const isBetweenRequests = this.#missingBytes === 0 && this.readableLength === 0 && this.#response?.req.complete
    this.#response = undefined
    if (isBetweenRequests === true && this.writable) {
      this.isAttached = false
      this.#giveBack()
    } else {
      this.#missingBytes = -1
      this.socket.resume()
    }
  }
}
