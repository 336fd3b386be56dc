/**
 * A connection as `node:http` sees it when somebody else reads the socket.
 *
 * Owns: passing bytes and ends both ways, and saying of the client what the socket would say. Leaves to others: which bytes it gets.
 */
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import type { PeerCertificate, TLSSocket } from 'node:tls'

type Done = (error?: Error | null) => void

export class RelayedConnection extends Duplex {
  /** While it is not, neither its wish for more bytes nor its end concerns the socket. */
  protected isAttached = true
  protected readonly socket: Duplex

  constructor(socket: Duplex) {
    super({ decodeStrings: false })
    this.socket = socket
  }

  /** @param chunk Null: the client sends no more. */
  receive(chunk: Buffer | null): void {
    if (!this.push(chunk) && chunk !== null) this.socket.pause()
  }

  /** Gives the socket to somebody else, and ends without closing it. */
  release(): Duplex {
    this.isAttached = false
    this.destroy()
    return this.socket
  }

  get remoteAddress(): string | undefined {
    return (this.socket as Socket).remoteAddress
  }

  /** On loopback a browser's `Host` is checked. */
  get localAddress(): string | undefined {
    return (this.socket as Socket).localAddress
  }

  get encrypted(): boolean {
    return (this.socket as TLSSocket).encrypted === true
  }

  get authorized(): boolean {
    return (this.socket as TLSSocket).authorized === true
  }

  /** Only if it is `encrypted`. */
  getPeerCertificate(): Partial<PeerCertificate> {
    // A socket that has just closed has none.
    return (this.socket as TLSSocket).getPeerCertificate() ?? {}
  }

  /** As a socket does it: closes both sides once all is written. Without it a client could keep its side open for ever. */
  destroySoon(): void {
    if (this.writableFinished) {
      this.destroy()
      return
    }
    this.end()
    this.once('finish', () => this.destroy())
  }

  override _read(): void {
    if (this.isAttached) this.socket.resume()
  }

  override _write(chunk: Buffer | string, encoding: BufferEncoding, done: Done): void {
    this.socket.write(chunk, encoding, done)
  }

  /** Head and body leave in one system call. */
  override _writev(pieces: { chunk: Buffer | string; encoding: BufferEncoding }[], done: Done): void {
    const { socket } = this
    const last = pieces.at(-1)
    socket.cork()
    for (const piece of pieces) socket.write(piece.chunk, piece.encoding, piece === last ? done : undefined)
    socket.uncork()
  }

  override _final(done: Done): void {
    this.socket.end(() => done())
  }

  override _destroy(error: Error | null, done: Done): void {
    if (this.isAttached) this.socket.destroy()
    done(error)
  }
}
