/**
 * Reads requests from the connections of consumers, and gives each to the router.
 *
 * One port takes HTTP/1 and HTTP/2 without TLS. A request may also come as to a forward proxy: with a whole URL, or after CONNECT.
 */

import { createServer, type IncomingMessage, type Server, ServerResponse } from 'node:http'
import http2, { type IncomingHttpHeaders, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2'
import type { Socket } from 'node:net'
import { hasBody } from '../../../platform/has-body.ts'
import { declineUpgrade, keepParsingAfterUpgradeOffers } from '../../../platform/upgrade-offers.ts'
import type { Forwarder } from '../listener.ts'
import { failWithSocket, HEADER_BYTES_MAX, InstanceConnections, SESSION_OPTIONS } from './connections.ts'
import { Http1Call, sendRefusal } from './http1-call.ts'
import { Http2Call } from './http2-call.ts'
import type { Router } from './router.ts'

/** The start of HTTP/2's connection preface. No request of HTTP/1 begins so. */
const HTTP2_START = 'PRI '
const ABSOLUTE_URL = /^http:\/\/(?:[^/?#]*@)?([^/?#]*)\/?(.*)$/i
const HEADERS_MS_MAX = 60_000
/** During a shutdown, a consumer has this long to send another request. The response then tells it to close, and nothing is lost. */
const LAST_REQUEST_MS = 1_000
/** The streams that a consumer may cancel each second. gRPC cancels every call whose deadline passes, and the default is 33. */
const STREAM_RESETS_MAX = 100_000
const ONLY_HTTP = {
  status: 501,
  message: 'only http:// URLs are forwarded: call services without TLS, and put other hosts into NO_PROXY',
}

export class HttpForwarder implements Forwarder {
  readonly #router: Router
  readonly #connections: InstanceConnections
  readonly #http1: Server
  readonly #sessions = new Set<ServerHttp2Session>()
  /** Connections whose protocol is not known yet. */
  readonly #silent = new Set<Socket>()
  readonly #tunnels = new WeakSet<Socket>()
  #isClosing = false

  constructor(router: Router, connectMs: number) {
    this.#router = router
    this.#connections = new InstanceConnections(connectMs)
    this.#http1 = createServer({
      // An idle connection stays open, since a request could cross its close. Bodies may take any time.
      keepAliveTimeout: 0,
      requestTimeout: 0,
      headersTimeout: HEADERS_MS_MAX,
      maxHeaderSize: HEADER_BYTES_MAX,
      optimizeEmptyRequests: true,
      // Java offers h2c with every request. Accepting would tie the connection to one instance.
      shouldUpgradeCallback: (request) =>
        (request.headers.upgrade !== 'h2c' && !hasBody(request)) || declineUpgrade(request),
    })
    this.#http1.maxHeadersCount = 0
    this.#http1.on('connection', keepParsingAfterUpgradeOffers)
    this.#http1.on('request', (request, response) => this.#onRequest(request, response))
    this.#http1.on('upgrade', (request, _socket, head) => this.#onUpgrade(request, head))
    this.#http1.on('connect', (request, _socket, head) => this.#onConnect(request, head))
    // This server gets its connections from the listener. The event makes it track them, to time them out and to find the idle ones.
    this.#http1.emit('listening')
  }

  accept(consumer: Socket): void {
    let head: Buffer = Buffer.alloc(0)
    const onEnd = (): void => void consumer.destroy()
    const onClose = (): void => void this.#silent.delete(consumer)
    const onData = (chunk: Buffer): void => {
      head = Buffer.concat([head, chunk])
      if (head.length < HTTP2_START.length) return
      this.#silent.delete(consumer)
      consumer.off('data', onData).off('end', onEnd).off('close', onClose).pause().unshift(head)
      if (head.toString('latin1', 0, HTTP2_START.length) === HTTP2_START) this.#startSession(consumer)
      else this.#http1.emit('connection', consumer.resume())
    }
    this.#silent.add(consumer)
    consumer.on('data', onData).on('end', onEnd).on('close', onClose).resume()
  }

  goAway(): Disposable {
    this.#isClosing = true
    for (const session of this.#sessions) session.close()
    const closeIdle = (): void => {
      this.#http1.closeIdleConnections()
      for (const consumer of this.#silent) consumer.destroy()
    }
    return setInterval(closeIdle, LAST_REQUEST_MS)
  }

  #onRequest(request: IncomingMessage, response: ServerResponse, upgrade?: string): void {
    if (this.#isClosing) response.shouldKeepAlive = false
    const { url = '', headers } = request
    const coding = headers['transfer-encoding']?.toLowerCase() ?? 'chunked'
    if (coding !== 'chunked')
      return sendRefusal(response, {
        status: 501,
        message: 'the only transfer coding is chunked: use Content-Encoding',
      })
    const absolute = ABSOLUTE_URL.exec(url)
    if (absolute === null && !url.startsWith('/')) return sendRefusal(response, ONLY_HTTP)
    // The host of a whole URL overrides the header (RFC 9112, 3.2.2).
    const host = absolute?.[1] ?? headers.host ?? ''
    const path = absolute === null ? url : `/${absolute[2]}`
    void this.#router.forward(new Http1Call(request, response, { host, path, upgrade }, this.#connections), host)
  }

  #onUpgrade(request: IncomingMessage, head: Buffer): void {
    const response = takeOver(request, head)
    if (response === undefined) return
    // Until the protocol is switched, a consumer that closes its side has left.
    request.socket.once('end', () => response.statusCode === 101 || request.socket.destroy())
    this.#onRequest(request, response, request.headers.upgrade)
  }

  /** The tunnel ends here, and what comes through it is read as requests again. So each of them still gets its own instance. */
  #onConnect(request: IncomingMessage, head: Buffer): void {
    const { socket, url = '' } = request
    const response = takeOver(request, head)
    if (response === undefined) return
    if (url.endsWith(':443') || this.#tunnels.has(socket)) return sendRefusal(response, ONLY_HTTP)
    this.#tunnels.add(socket)
    response.detachSocket(socket)
    socket.write('HTTP/1.1 200 OK\r\n\r\n')
    this.accept(socket)
  }

  #startSession(consumer: Socket): void {
    const session = http2.performServerHandshake(consumer, {
      ...SESSION_OPTIONS,
      streamResetBurst: STREAM_RESETS_MAX,
      streamResetRate: STREAM_RESETS_MAX,
    })
    failWithSocket(session, consumer)
    this.#sessions.add(session)
    session.on('close', () => this.#sessions.delete(session))
    session.on('stream', (stream, headers, _flags, rawHeaders) => this.#onStream(stream, headers, rawHeaders))
  }

  #onStream(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, rawHeaders: readonly string[]): void {
    stream.on('error', () => {})
    const call = new Http2Call(stream, headers, rawHeaders, this.#connections)
    if (headers[':method'] === 'CONNECT') call.refuse({ status: 501, message: 'send CONNECT over HTTP/1.1' })
    else void this.#router.forward(call, headers[':authority'] ?? headers.host ?? '')
  }
}

/**
 * Makes a last response for a connection that `node:http` has let go of. Returns undefined, and closes the connection, if an earlier
 * response is still being sent.
 *
 * @param head What was read beyond the request.
 */
function takeOver(request: IncomingMessage, head: Buffer): ServerResponse | undefined {
  const { socket } = request
  const response = new ServerResponse(request)
  try {
    response.assignSocket(socket)
  } catch {
    socket.destroy()
    return undefined
  }
  response.shouldKeepAlive = false
  socket.on('drain', () => response.emit('drain'))
  response.on('finish', () => socket.destroySoon())
  if (head.length > 0) socket.unshift(head)
  return response
}
