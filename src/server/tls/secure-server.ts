/**
 * An HTTP server behind TLS: handshakes in bounds, their failures explained, certificates swapped under it.
 *
 * Owns: what lies between an accepted socket and a connection that speaks HTTP. Leaves to others: HTTP, and who may ask for what.
 */

import { Server, type ServerOptions } from 'node:https'
import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import type { Log } from '../../platform/logger.ts'
import type { TlsConfig } from '../config/config.ts'
import { whyNotAllowed } from './allowed.ts'
import type { CertificateFiles } from './certificate-files.ts'
import { untilFirstByte, untilFirstMessage } from './client-hello.ts'
import { reasonOf, TOOK_TOO_LONG, verdictReason } from './handshake-errors.ts'
import { type ClientLoad, HandshakeLine } from './handshake-line.ts'
import { HandshakeLog } from './handshake-log.ts'
import { demandsCertificate, type TlsLimits, type TlsRole } from './settings.ts'

export interface SecureServerOptions {
  readonly role: TlsRole
  readonly settings: TlsConfig
  readonly files: CertificateFiles
  readonly log: Log
  readonly limits: TlsLimits
  /** What `node:http` is told. */
  readonly http: ServerOptions
  /** Whether clients that do not begin with TLS are served as well, by the same rules of HTTP. */
  readonly alsoPlain?: boolean
  readonly load?: ClientLoad | undefined
}

/** Serves HTTP/1.1 over TLS 1.2 and later. A member has one for each https URL at which it listens. */
export class SecureServer extends Server {
  readonly #settings: TlsConfig
  readonly #files: CertificateFiles
  readonly #limits: TlsLimits
  readonly #log: HandshakeLog
  /** Handshakes under way, oldest first, by the address and port of the other side. */
  readonly #pending = new Map<string, Socket>()
  /** Connections that have not shown yet what they speak. */
  readonly #silent = new Set<Socket>()
  /** The library is given a connection only when the first message of its client is there, so that beginning is the work. */
  readonly #line: HandshakeLine
  /** What the library does with a connection. */
  readonly #begin: readonly ((socket: Socket) => void)[]

  constructor(
    { role, settings, files, log, limits, http, alsoPlain = false, load }: SecureServerOptions,
    listener: ServerListener,
  ) {
    super(
      {
        ...http,
        ...files.material.options,
        // Node.js would copy a list of protocols for each connection, and that copy would keep a block of 64 KiB alive.
        ALPNCallback: ({ protocols }) => protocols.find((protocol) => protocol === 'http/1.1'),
        requestCert: demandsCertificate(settings),
        rejectUnauthorized: demandsCertificate(settings),
        handshakeTimeout: limits.handshakeMsMax,
      },
      listener,
    )
    this.#settings = settings
    this.#line = new HandshakeLine(load)
    this.#files = files
    this.#limits = limits
    this.#log = new HandshakeLog(log, role, () => performance.now(), limits)
    this.#begin = this.listeners('connection') as ((socket: Socket) => void)[]
    this.removeAllListeners('connection')
    this.on('connection', (socket: Socket) => {
      this.#line.accepted()
      if (alsoPlain) this.#acceptEither(socket)
      else this.#accept(socket)
    })
    this.prependListener('secureConnection', (socket: Socket) => {
      // Plain connections come by here as well, and those that were let in before and have a new reader in front of them.
      if (socket instanceof TLSSocket) this.#end(socket)
    })
    // The library takes a failed handshake for a client that speaks HTTP badly, and has it answered and logged as such.
    this.removeAllListeners('tlsClientError')
    this.on('tlsClientError', (error, socket) => this.#failed(error, socket))
    const forget = files.onChange(() => this.setSecureContext(files.material.options))
    this.on('close', forget)
  }

  /** Also ends the handshakes that are under way, and silent connections: nothing will be asked on them any more. */
  override close(done?: (error?: Error) => void): this {
    for (const socket of [...this.#pending.values(), ...this.#silent]) socket.destroy()
    return super.close(done)
  }

  /** Nobody knows what a silent client will speak, so it may be silent as long as one of HTTP may. */
  #acceptEither(socket: Socket): void {
    const tooLong = setTimeout(() => {
      this.emit('clientError', Object.assign(new Error(TOOK_TOO_LONG), { code: 'ERR_HTTP_REQUEST_TIMEOUT' }), socket)
    }, this.headersTimeout).unref()
    const forget = (): void => {
      clearTimeout(tooLong)
      this.#silent.delete(socket)
    }
    const hangUp = (): void => void socket.destroy()
    this.#silent.add(socket)
    socket.on('close', forget)
    socket.on('error', ignore)
    socket.on('end', hangUp)
    untilFirstByte(socket, (isTls) => {
      forget()
      socket.off('close', forget)
      socket.off('error', ignore)
      socket.off('end', hangUp)
      // What is let in past the handshake speaks HTTP, whether or not there was one.
      if (isTls) this.#accept(socket)
      else this.emit('secureConnection', socket)
    })
  }

  #accept(socket: Socket): void {
    const key = addressOf(socket)
    if (this.#pending.size >= this.#limits.handshakesMax) this.#closeOldest()
    this.#pending.set(key, socket)
    const tooLong = setTimeout(() => {
      this.#log.refused(socket.remoteAddress ?? 'unknown', TOOK_TOO_LONG)
      socket.destroy()
    }, this.#limits.handshakeMsMax).unref()
    socket.on('close', () => {
      clearTimeout(tooLong)
      if (this.#pending.get(key) === socket) this.#pending.delete(key)
    })
    // Until the library has it, this socket's errors are nobody else's; what is to be done about them is done when it closes.
    socket.on('error', () => {})
    const hangUp = (): void => void socket.destroy()
    socket.on('end', hangUp)
    untilFirstMessage(socket, (putBack) => {
      const leave = this.#line.add(() => {
        if (socket.destroyed) return
        clearTimeout(tooLong)
        socket.off('end', hangUp).off('close', leave)
        putBack()
        for (const begin of this.#begin) begin.call(this, socket)
      })
      socket.on('close', leave)
    })
  }

  /** Handshakes take milliseconds, so the oldest are of those who never meant to end them. */
  #closeOldest(): void {
    for (const [key, socket] of this.#pending) {
      this.#pending.delete(key)
      this.#log.refused(socket.remoteAddress ?? 'unknown', `${this.#limits.handshakesMax} handshakes are under way`)
      socket.destroy()
      return
    }
  }

  #end(socket: TLSSocket): void {
    this.#pending.delete(addressOf(socket))
    if (!demandsCertificate(this.#settings)) return
    const revoked = this.#files.material.revocations?.verdict(socket.getPeerCertificate(true), Date.now())
    const notAllowed = whyNotAllowed(this.#settings, socket.getPeerCertificate(), this.#files.material.peerCheck)
    if (revoked === undefined && notAllowed === undefined) return
    const reason = revoked === undefined ? `its certificate is not allowed: ${notAllowed}` : verdictReason(revoked)
    this.#log.refused(socket.remoteAddress ?? 'unknown', reason)
    socket.destroy()
  }

  /** Plain HTTP and garbage are closed without a word, as etcd does; alerts, where TLS has one, were sent by the library. */
  #failed(error: Error, socket: TLSSocket): void {
    const verdict = socket.authorizationError as unknown
    const reason = typeof verdict === 'string' ? verdictReason(verdict) : reasonOf(error)
    // Who hangs up before the end says nothing: port scans and health checks do that all day.
    if (reason !== undefined) this.#log.refused(remoteOf(socket), reason)
    socket.destroy()
  }
}

function ignore(): void {}

type ServerListener = ConstructorParameters<typeof Server>[1] & object

function addressOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`
}

/** A socket that the library has closed has forgotten where it came from; the one under it has not. */
function remoteOf(socket: TLSSocket): string {
  const { _parent: under } = socket as TLSSocket & { readonly _parent?: Socket }
  return socket.remoteAddress ?? under?.remoteAddress ?? 'unknown'
}
