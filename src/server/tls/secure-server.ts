/**
 * An HTTPS server that limits concurrent handshakes, logs why they fail, and picks up new certificates while it runs.
 */

import { Server, type ServerOptions } from 'node:https'
import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import type { Log } from '../../platform/logger.ts'
import type { TlsConfig } from '../config/config.ts'
import { certificateRejectionReason } from './allowed-names.ts'
import type { CertificateFiles } from './certificate-files.ts'
import { detectTls, waitForClientHello } from './client-hello.ts'
import { HANDSHAKE_TIMED_OUT, handshakeFailureReason, verifyErrorReason } from './handshake-errors.ts'
import { HandshakeLog } from './handshake-log.ts'
import { HandshakeQueue, type OverloadSignals } from './handshake-queue.ts'
import { requiresCertificate, type TlsLimits, type TlsRole } from './settings.ts'

export interface SecureServerOptions {
  readonly role: TlsRole
  readonly settings: TlsConfig
  readonly files: CertificateFiles
  readonly log: Log
  readonly limits: TlsLimits
  /** The options for `node:http`. */
  readonly http: ServerOptions
  /** Whether plain HTTP is served on the same port too. */
  readonly alsoPlain?: boolean
  readonly overload?: OverloadSignals | undefined
}

/** Serves HTTP/1.1 over TLS 1.2 and later. A member has one for each https URL at which it listens. */
export class SecureServer extends Server {
  readonly #settings: TlsConfig
  readonly #files: CertificateFiles
  readonly #limits: TlsLimits
  readonly #log: HandshakeLog
  /** The handshakes in progress, oldest first, keyed by remote address and port. */
  readonly #pendingHandshakes = new Map<string, Socket>()
  /** Connections that have not sent their first byte, so their protocol is not known yet. */
  readonly #awaitingFirstByte = new Set<Socket>()
  /** Node.js gets a connection only once its ClientHello has arrived, so the expensive step happens when it leaves the queue. */
  readonly #queue: HandshakeQueue
  /** Node.js's own `connection` listeners, which start the handshake. */
  readonly #nodeConnectionListeners: readonly ((socket: Socket) => void)[]

  constructor(
    { role, settings, files, log, limits, http, alsoPlain = false, overload }: SecureServerOptions,
    listener: ServerListener,
  ) {
    super(
      {
        ...http,
        ...files.material.options,
        // Node.js would copy a list of protocols for each connection, and that copy would keep a block of 64 KiB alive.
        ALPNCallback: ({ protocols }) => protocols.find((protocol) => protocol === 'http/1.1'),
        requestCert: requiresCertificate(settings),
        rejectUnauthorized: requiresCertificate(settings),
        handshakeTimeout: limits.handshakeMsMax,
      },
      listener,
    )
    this.#settings = settings
    this.#queue = new HandshakeQueue(overload)
    this.#files = files
    this.#limits = limits
    this.#log = new HandshakeLog(log, role, () => performance.now(), limits)
    this.#nodeConnectionListeners = this.listeners('connection') as ((socket: Socket) => void)[]
    this.removeAllListeners('connection')
    this.on('connection', (socket: Socket) => {
      this.#queue.onAccepted()
      if (alsoPlain) this.#acceptTlsOrPlain(socket)
      else this.#accept(socket)
    })
    this.prependListener('secureConnection', (socket: Socket) => {
      // This event is also emitted for plain connections, and for established connections that are handed back behind a new stream.
      if (socket instanceof TLSSocket) this.#onHandshakeComplete(socket)
    })
    // Node.js's default listener treats a failed handshake as a malformed HTTP request, which would be responded to and logged as such.
    this.removeAllListeners('tlsClientError')
    this.on('tlsClientError', (error, socket) => this.#onHandshakeFailed(error, socket))
    const unsubscribe = files.onChange(() => this.setSecureContext(files.material.options))
    this.on('close', unsubscribe)
  }

  /** Also closes connections that are still in their handshake or have sent nothing, since they will never carry a request. */
  override close(done?: (error?: Error) => void): this {
    for (const socket of [...this.#pendingHandshakes.values(), ...this.#awaitingFirstByte]) socket.destroy()
    return super.close(done)
  }

  /** The protocol is unknown until the first byte, so the HTTP header timeout applies. */
  #acceptTlsOrPlain(socket: Socket): void {
    const timeout = setTimeout(() => {
      this.emit(
        'clientError',
        Object.assign(new Error(HANDSHAKE_TIMED_OUT), { code: 'ERR_HTTP_REQUEST_TIMEOUT' }),
        socket,
      )
    }, this.headersTimeout).unref()
    const stopTracking = (): void => {
      clearTimeout(timeout)
      this.#awaitingFirstByte.delete(socket)
    }
    const destroySocket = (): void => void socket.destroy()
    this.#awaitingFirstByte.add(socket)
    socket.on('close', stopTracking)
    socket.on('error', ignore)
    socket.on('end', destroySocket)
    detectTls(socket, (isTls) => {
      stopTracking()
      socket.off('close', stopTracking)
      socket.off('error', ignore)
      socket.off('end', destroySocket)
      // `secureConnection` hands a socket to the HTTP parser, whether or not there was a handshake.
      if (isTls) this.#accept(socket)
      else this.emit('secureConnection', socket)
    })
  }

  #accept(socket: Socket): void {
    const key = addressOf(socket)
    if (this.#pendingHandshakes.size >= this.#limits.handshakesMax) this.#closeOldest()
    this.#pendingHandshakes.set(key, socket)
    const timeout = setTimeout(() => {
      this.#log.logFailure(socket.remoteAddress ?? 'unknown', HANDSHAKE_TIMED_OUT)
      socket.destroy()
    }, this.#limits.handshakeMsMax).unref()
    socket.on('close', () => {
      clearTimeout(timeout)
      if (this.#pendingHandshakes.get(key) === socket) this.#pendingHandshakes.delete(key)
    })
    // Until Node.js's TLS layer takes over, this socket has no other error listener. Cleanup happens on `close`.
    socket.on('error', () => {})
    const destroySocket = (): void => void socket.destroy()
    socket.on('end', destroySocket)
    waitForClientHello(socket, (putBack) => {
      const dequeue = this.#queue.add(() => {
        if (socket.destroyed) return
        clearTimeout(timeout)
        socket.off('end', destroySocket).off('close', dequeue)
        putBack()
        for (const nodeListener of this.#nodeConnectionListeners) nodeListener.call(this, socket)
      })
      socket.on('close', dequeue)
    })
  }

  /** Handshakes take milliseconds, so the oldest belongs to a client that does not intend to finish. */
  #closeOldest(): void {
    for (const [key, socket] of this.#pendingHandshakes) {
      this.#pendingHandshakes.delete(key)
      this.#log.logFailure(socket.remoteAddress ?? 'unknown', `${this.#limits.handshakesMax} handshakes are under way`)
      socket.destroy()
      return
    }
  }

  #onHandshakeComplete(socket: TLSSocket): void {
    this.#pendingHandshakes.delete(addressOf(socket))
    if (!requiresCertificate(this.#settings)) return
    const revoked = this.#files.material.revocations?.check(socket.getPeerCertificate(true), Date.now())
    const notAllowed = certificateRejectionReason(
      this.#settings,
      socket.getPeerCertificate(),
      this.#files.material.peerCheck,
    )
    if (revoked === undefined && notAllowed === undefined) return
    const reason = revoked === undefined ? `its certificate is not allowed: ${notAllowed}` : verifyErrorReason(revoked)
    this.#log.logFailure(socket.remoteAddress ?? 'unknown', reason)
    socket.destroy()
  }

  /** Plain HTTP and garbage are closed without a response, as in etcd. Node.js has already sent any TLS alert. */
  #onHandshakeFailed(error: Error, socket: TLSSocket): void {
    const verifyError = socket.authorizationError as unknown
    const reason = typeof verifyError === 'string' ? verifyErrorReason(verifyError) : handshakeFailureReason(error)
    // A disconnect during the handshake is not logged, since port scans and health checks do that constantly.
    if (reason !== undefined) this.#log.logFailure(remoteOf(socket), reason)
    socket.destroy()
  }
}

function ignore(): void {}

type ServerListener = ConstructorParameters<typeof Server>[1] & object

function addressOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`
}

/** A TLS socket that Node.js has closed no longer has its remote address, but the underlying socket does. */
function remoteOf(socket: TLSSocket): string {
  const { _parent: rawSocket } = socket as TLSSocket & { readonly _parent?: Socket }
  return socket.remoteAddress ?? rawSocket?.remoteAddress ?? 'unknown'
}
