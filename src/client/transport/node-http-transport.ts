/**
 * The transport for short-lived commands, built on Node.js's own http module.
 *
 * That loads in a tenth of the time of undici, which would be most of the run time of `muster get`. Long-lived programs use
 * `UndiciTransport`. Errors get undici's codes where Node.js has none.
 */

import { addAbortListener } from 'node:events'
import type { Agent, IncomingMessage } from 'node:http'
import process from 'node:process'
import { dnsCache } from '../../platform/dns-cache.ts'
import { type Endpoints, originOf } from '../failover/endpoints.ts'
import { type ClientSettings, CONNECT_MS_MAX } from '../options.ts'
import type { ClientTls } from './credentials.ts'
import type { Request } from './transport.ts'
import {
  type RawResponse,
  type ResponseBody,
  type StreamingResponse,
  sendWithRedirects,
  type Transport,
} from './transport.ts'

/** Not loaded with `import`, which evaluates every export of the module and so loads the WebSocket implementation. */
const modules = {
  http: () => process.getBuiltinModule('node:http'),
  https: () => process.getBuiltinModule('node:https'),
}

const KEEP_ALIVE = { keepAlive: true }

export class NodeHttpTransport implements Transport {
  readonly #settings: ClientSettings
  /** One agent per origin. A command contacts only its endpoints and the members, so the map stays small. */
  readonly #agents = new Map<string, Promise<Agent>>()
  readonly #neverSent = new WeakSet<object>()

  constructor(settings: ClientSettings) {
    this.#settings = settings
  }

  isNeverSent(thrown: unknown): boolean {
    return typeof thrown === 'object' && thrown !== null && this.#neverSent.has(thrown)
  }

  send(endpoint: string, outgoing: Request, timeoutMs: number, endpoints: Endpoints): Promise<StreamingResponse> {
    return sendWithRedirects(endpoint, outgoing.target, (origin, path) => {
      return this.#request(origin, path, outgoing, timeoutMs, origin === originOf(endpoint) || endpoints.has(origin))
    })
  }

  async close(): Promise<void> {
    for (const agent of this.#agents.values()) (await agent).destroy()
  }

  async #request(
    origin: string,
    path: string,
    outgoing: Request,
    timeoutMs: number,
    maySendCredentials: boolean,
  ): Promise<RawResponse> {
    const { authorization } = this.#settings.credentials
    const { method, form, signal, contentType = 'application/x-www-form-urlencoded' } = outgoing
    const { protocol, hostname, port } = new URL(origin)
    const isSecure = protocol === 'https:'
    const { request } = isSecure ? modules.https() : modules.http()
    const agent = await this.#agentOf(origin)
    signal?.throwIfAborted()
    return new Promise((done, failed) => {
      const clientRequest = request({
        // Remove the brackets that an IPv6 address has in a URL.
        host: hostname.replace(/^\[|\]$/g, ''),
        port: port || (isSecure ? 443 : 80),
        path,
        method,
        agent,
        lookup: dnsCache.lookup,
        headers: {
          ...(maySendCredentials && outgoing.isAnonymous !== true && authorization !== undefined
            ? { authorization }
            : {}),
          ...this.#settings.credentials.explainDenialHeaders,
          ...(form === undefined ? {} : { 'content-type': contentType, 'content-length': Buffer.byteLength(form) }),
        },
        ...(signal === undefined ? {} : { signal }),
      })
      let isConnected = false
      const headersTimer = setTimeout(() => fail(timeoutError('UND_ERR_HEADERS_TIMEOUT')), timeoutMs)
      const connectTimer = setTimeout(() => {
        if (!isConnected) fail(timeoutError('UND_ERR_CONNECT_TIMEOUT'))
      }, CONNECT_MS_MAX)
      const abortListener =
        signal && addAbortListener(signal, () => fail(new Error('aborted', { cause: signal.reason })))
      const cleanUp = (): void => {
        clearTimeout(headersTimer)
        clearTimeout(connectTimer)
        abortListener?.[Symbol.dispose]()
      }
      // Reject explicitly: a request that is still waiting for the cluster check emits no error when it is destroyed.
      const fail = (error: Error): void => {
        cleanUp()
        clientRequest.destroy(error)
        if (!isConnected) this.#neverSent.add(error)
        failed(error)
      }
      clientRequest.once('socket', (socket) => {
        isConnected = clientRequest.reusedSocket || socket.bytesRead > 0
        if (isConnected) return
        socket.once(isSecure ? 'secureConnect' : 'connect', () => {
          isConnected = true
        })
      })
      clientRequest.once('response', (response) => {
        cleanUp()
        const { statusCode: status = 0, headers } = response
        done({ status, headers, body: bodyOf(response, outgoing.bodyTimeoutMs ?? timeoutMs) })
      })
      clientRequest.on('error', (thrown: NodeJS.ErrnoException) => {
        fail(thrown.message === 'socket hang up' ? closedByServerError(thrown) : withTlsReason(thrown))
      })
      clientRequest.end(form)
    })
  }

  #agentOf(origin: string): Promise<Agent> {
    const agent = this.#agents.get(origin) ?? openAgent(origin, this.#settings)
    this.#agents.set(origin, agent)
    return agent
  }
}

/** Creates the agent for one server. A request gets a new connection only after `connectionGuard` has accepted it. */
async function openAgent(origin: string, { credentials, connectionGuard }: ClientSettings): Promise<Agent> {
  const agent = origin.startsWith('https:')
    ? await secureAgent(credentials.tls())
    : new (modules.http().Agent)(KEEP_ALIVE)
  const connect = agent.createConnection.bind(agent)
  agent.createConnection = (options, ready) => {
    const socket = connect(options)
    if (!socket || !connectionGuard.needsCheck(origin)) return socket
    connectionGuard.check(origin, socket, CONNECT_MS_MAX).then(
      () => ready?.(null, socket),
      (checkError: Error) => ready?.(checkError, socket),
    )
    return undefined
  }
  return agent
}

/** The TLS code is imported here, so that plain HTTP does not load it. */
async function secureAgent(tls: ClientTls): Promise<Agent> {
  const { verifyingOptions } = await import('../../platform/tls-trust.ts')
  return new (modules.https().Agent)({ ...KEEP_ALIVE, ...verifyingOptions(tls) })
}

/** @param timeoutMs The timeout for each chunk. 0 disables it. */
function bodyOf(response: IncomingMessage, timeoutMs: number): ResponseBody {
  if (timeoutMs > 0) response.setTimeout(timeoutMs, () => response.destroy(timeoutError('UND_ERR_BODY_TIMEOUT')))
  const text = async (): Promise<string> => {
    const chunks: Buffer[] = []
    for await (const chunk of response as AsyncIterable<Buffer>) chunks.push(chunk)
    return Buffer.concat(chunks).toString('utf8')
  }
  const dump = async (): Promise<void> => void (await text())
  return Object.assign(response, { text, dump })
}

function timeoutError(code: string): Error {
  return Object.assign(new Error('the server did not answer in time'), { code })
}

/** If the handshake fails after a write, Node.js reports EPROTO with the reason only in the message. This turns it into an error code. */
function withTlsReason(error: NodeJS.ErrnoException): Error {
  const [, reason] = /:SSL routines:[^:]*:([^:]+)/.exec(error.message) ?? []
  if (error.code !== 'EPROTO' || reason === undefined) return error
  return Object.assign(new Error(reason, { cause: error }), {
    code: `ERR_SSL_${reason.replace(/\W/g, '_').toUpperCase()}`,
  })
}

/** The server closed the connection before it responded. */
function closedByServerError(cause: Error): Error {
  return Object.assign(new Error('other side closed', { cause }), { code: 'UND_ERR_SOCKET' })
}
