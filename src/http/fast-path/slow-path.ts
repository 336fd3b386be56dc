/**
 * The slow path: passes single requests of a fast-path connection through `node:http`, and returns the connection to the fast path after
 * each.
 *
 * The connection is returned only when Node's parser is certainly between two requests: it has received exactly the bytes that the headers
 * announced, it reports the request as complete, and the response has been sent. Otherwise `node:http` keeps the connection, so the two
 * parsers never disagree on where a request ends.
 */
import type { ServerResponse } from 'node:http'
import type { Duplex } from 'node:stream'
import { RelayedConnection } from '../connections/relayed-connection.ts'

export class SlowPathConnection extends RelayedConnection {
  readonly #onDone: () => void
  /** The bytes of the body that have not arrived yet. Negative if the connection will not be returned. */
  #missingBytes = 0
  #response: ServerResponse | undefined

  constructor(socket: Duplex, onDone: () => void) {
    super(socket)
    this.#onDone = onDone
  }

  /** Whether the socket's input currently goes to `node:http` through this stream. */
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
      // Over TLS, a fast client may send its next request before Node.js has reported that the response is sent.
      this.socket.pause().unshift(chunk)
      return
    }
    this.#missingBytes -= chunk?.length ?? Number.POSITIVE_INFINITY
    super.receive(chunk)
  }

  /** Must be called for each request that `node:http` reads from this stream. */
  trackResponse(response: ServerResponse): void {
    if (this.#response !== undefined) this.#missingBytes = -1
    if (this.#missingBytes < 0) return
    this.#response = response
    response.on('close', this.#onResponseClosed)
  }

  readonly #onResponseClosed = (): void => {
    const isBetweenRequests = this.#missingBytes === 0 && this.readableLength === 0 && this.#response?.req.complete
    this.#response = undefined
    if (isBetweenRequests === true && this.writable) {
      this.isAttached = false
      this.#onDone()
    } else {
      this.#missingBytes = -1
      this.socket.resume()
    }
  }
}
