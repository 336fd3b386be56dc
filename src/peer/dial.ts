/**
 * Makes one attempt to open a stream to a peer: connects, requests the upgrade and classifies the response.
 *
 * `remote-peer.ts` decides when and where to dial. Each undici `Client` serves one attempt, and no longer owns the socket after the
 * upgrade.
 */

import type { IncomingHttpHeaders } from 'node:http'
import type { Duplex } from 'node:stream'
import { Client, type Dispatcher } from 'undici'
import { dnsCache } from '../platform/dns-cache.ts'
import { verifyingOptions } from '../platform/tls-trust.ts'
import type { MemberId } from '../raft/types.ts'
import { PeerError } from './errors.ts'
import {
  agreedLevelIn,
  checkHandshakeResponse,
  handshakeRequestHeaders,
  parseRejection,
  STREAM_PATH,
  STREAM_PROTOCOL,
} from './handshake.ts'
import type { PeerIdentity, PeerTls } from './options.ts'

/** The most bytes that are read of a response that is not an upgrade. */
const RESPONSE_BYTES_MAX = 8 * 1024
/** Error codes of a connection that the other end closed before it responded. */
const CONNECTION_CLOSED_CODES: readonly string[] = ['ECONNRESET', 'EPIPE', 'UND_ERR_SOCKET']

/**
 * The result of one attempt. `agreedLevel` is the highest feature level that the peer agrees to. `MUSTER_PEER_REFUSED` means that the
 * connection was refused (ECONNREFUSED).
 */
export type DialResult = { readonly socket: Duplex; readonly agreedLevel: number } | { readonly error: PeerError }

export interface DialOptions {
  readonly url: string
  readonly to: MemberId
  readonly identity: PeerIdentity
  readonly timeoutMs: number
  readonly tls: PeerTls | undefined
}

/**
 * Dials once, and returns a function that cancels the attempt. `done` is called once, always asynchronously, and never after a
 * cancellation.
 */
export function dial(options: DialOptions, done: (result: DialResult) => void): () => void {
  const { url, to, identity, timeoutMs, tls } = options
  let client: Client | undefined
  let deadline: NodeJS.Timeout | undefined
  let isDone = false
  const finish = (result: DialResult | undefined): void => {
    if (isDone) return
    isDone = true
    clearTimeout(deadline)
    client?.destroy().catch(() => {})
    if (result !== undefined) done(result)
  }
  let status = 0
  const bodyChunks: Buffer[] = []
  const handler: Dispatcher.DispatchHandler = {
    onRequestStart() {},
    onRequestUpgrade(_controller, _status, headers: IncomingHttpHeaders, socket) {
      const rejection = checkHandshakeResponse(headers, identity, to)
      if (isDone || rejection !== undefined) socket.destroy()
      if (rejection === undefined) finish({ socket, agreedLevel: agreedLevelIn(headers) })
      else finish({ error: new PeerError(rejection.code, `${url} is not the expected member: ${rejection.message}`) })
    },
    onResponseStart(_controller, statusCode) {
      status = statusCode
    },
    onResponseData(_controller, chunk) {
      bodyChunks.push(chunk)
    },
    onResponseEnd() {
      const rejection = parseRejection(status, Buffer.concat(bodyChunks).toString('utf8'))
      finish({ error: new PeerError(rejection.code, `${url} refused us: ${rejection.message}`) })
    },
    onResponseError(_controller, error) {
      finish({ error: connectError(url, error, tls) })
    },
  }
  const connect = (): void => {
    if (isDone) return
    deadline = setTimeout(() => {
      finish({ error: new PeerError('MUSTER_PEER_UNREACHABLE', `${url} did not answer within ${timeoutMs} ms`) })
    }, timeoutMs)
    client = openClient(url, tls)
    client.dispatch(
      { path: STREAM_PATH, method: 'GET', upgrade: STREAM_PROTOCOL, headers: handshakeRequestHeaders(identity, to) },
      handler,
    )
  }
  dnsCache
    .preResolve(url, timeoutMs)
    .then(connect)
    .catch((error: Error) => finish({ error: connectError(url, error, tls) }))
  return () => finish(undefined)
}

/**
 * Creates a client for one request. The caller enforces timeouts. Throws if `url` is not of the form `http(s)://host:port`.
 *
 * @param connectMsMax Closes a socket that is still connecting, which `destroy` leaves open. 0 means no limit.
 */
export function openClient(
  url: string,
  tls: PeerTls | undefined,
  responseBytesMax = RESPONSE_BYTES_MAX,
  connectMsMax = 0,
): Client {
  return new Client(url, {
    allowH2: false,
    headersTimeout: 0,
    bodyTimeout: 0,
    maxResponseSize: responseBytesMax,
    connect: {
      ...(url.startsWith('https:') ? verifyingOptions(tls?.connectOptions()) : {}),
      lookup: dnsCache.lookup,
      timeout: connectMsMax,
      allowH2: false,
    },
  })
}

/** Classifies a socket error. If the host has several addresses, it counts as refused only if all of them refused. */
export function connectError(url: string, error: Error, tls: PeerTls | undefined): PeerError {
  const reason = tls?.describeTlsError(error)
  if (reason !== undefined) {
    return new PeerError('MUSTER_PEER_TLS', `the TLS handshake with ${url} failed: ${reason}`, error)
  }
  const causes: readonly unknown[] = error instanceof AggregateError ? error.errors : [error]
  const isRefused = causes.every((cause) => (cause as NodeJS.ErrnoException).code === 'ECONNREFUSED')
  return isRefused
    ? new PeerError('MUSTER_PEER_REFUSED', `nobody listens at ${url}`, error)
    : new PeerError(
        'MUSTER_PEER_UNREACHABLE',
        `cannot reach ${url}: ${error.message}${certificateHint(url, error)}`,
        error,
      )
}

/** Under TLS 1.3 the peer checks our certificate after we have started sending, so the reason for a rejection appears only in its log. */
function certificateHint(url: string, error: Error): string {
  if (!url.startsWith('https:') || !CONNECTION_CLOSED_CODES.includes(String((error as NodeJS.ErrnoException).code)))
    return ''
  return ' (if it refuses our certificate, its log says why)'
}
