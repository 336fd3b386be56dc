/**
 * A stand-in socket for `node:http`, used when other code reads the real socket.
 *
 * It relays data and end-of-stream in both directions, and exposes the real socket's addresses and TLS state.
 */
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import type { PeerCertificate, TLSSocket } from 'node:tls'

type StreamCallback = (error?: Error | null) => void

export class RelayedConnection extends Duplex {
  /** While false, reading from this stream or destroying it does not affect the real socket. */
  protected isAttached = true
  protected readonly socket: Duplex

  constructor(socket: Duplex) {
    super({ decodeStrings: false })
    this.socket = socket
  }

  /** @param chunk Null signals the end of the client's input. */
  receive(chunk: Buffer | null): void {
    if (!this.push(chunk) && chunk !== null) this.socket.pause()
  }

  /** Detaches the real socket and returns it. Destroys this stream without closing the socket. */
  release(): Duplex {
    this.isAttached = false
    this.destroy()
    return this.socket
  }

  get remoteAddress(): string | undefined {
    return (this.socket as Socket).remoteAddress
  }

  get localAddress(): string | undefined {
    return (this.socket as Socket).localAddress
  }

  get encrypted(): boolean {
    return (this.socket as TLSSocket).encrypted === true
  }

  get authorized(): boolean {
    return (this.socket as TLSSocket).authorized === true
  }

  /** Call it only if `encrypted` is true. */
  getPeerCertificate(): Partial<PeerCertificate> {
    // A socket that has just closed has none.
    return (this.socket as TLSSocket).getPeerCertificate() ?? {}
  }

  /** Closes both directions once all data is written, as a socket does. Without it a client could keep its side open forever. */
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

  override _write(chunk: Buffer | string, encoding: BufferEncoding, done: StreamCallback): void {
    this.socket.write(chunk, encoding, done)
  }

  /** Sends the headers and the body in one system call. */
  override _writev(writes: { chunk: Buffer | string; encoding: BufferEncoding }[], done: StreamCallback): void {
    const { socket } = this
    const last = writes.at(-1)
    socket.cork()
    for (const write of writes) socket.write(write.chunk, write.encoding, write === last ? done : undefined)
    socket.uncork()
  }

  override _final(done: StreamCallback): void {
    this.socket.end(() => done())
  }

  override _destroy(error: Error | null, done: StreamCallback): void {
    if (this.isAttached) this.socket.destroy()
    done(error)
  }
}
