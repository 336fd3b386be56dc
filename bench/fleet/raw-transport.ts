/**
 * The transport of a simulated agent. It sends the same bytes as undici with a fraction of the CPU and memory, because ten thousand agents
 * share two cores with the members.
 */

import { connect, type SecureContext, type TLSSocket } from 'node:tls'
import { Semaphore } from '../../src/agents/register/semaphore.ts'
import { CONNECT_MS_MAX } from '../../src/client/options.ts'
import {
  type RawResponse,
  type Request,
  type ResponseBody,
  type StreamingResponse,
  sendWithRedirects,
  type Transport,
} from '../../src/client/transport/transport.ts'

/**
 * Limits concurrent TLS handshakes across all agents of this process. Real agents each have their own CPU, but here a thousand simultaneous
 * handshakes would make every agent time out. Streams get fewer slots than renewals, as they do at an overloaded member.
 */
const HANDSHAKES = new Semaphore(16)
const STREAM_HANDSHAKES = new Semaphore(2)

export class RawTlsTransport implements Transport {
  readonly #secureContext: SecureContext
  readonly #token: string
  /** Idle connections, by origin. */
  readonly #idle = new Map<string, TLSSocket>()
  /** TLS sessions for resumption, by origin. */
  readonly #sessions = new Map<string, Buffer>()

  constructor(secureContext: SecureContext, token: string) {
    this.#secureContext = secureContext
    this.#token = token
  }

  send(endpoint: string, request: Request, timeoutMs: number): Promise<StreamingResponse> {
    return sendWithRedirects(endpoint, request.target, (origin) => this.#request(origin, request, timeoutMs))
  }

  isNeverSent(): boolean {
    return false
  }

  closeSpareConnections(endpoint: string): void {
    for (const [origin, socket] of this.#idle) if (origin !== endpoint) socket.destroy()
  }

  async close(): Promise<void> {
    for (const socket of this.#idle.values()) socket.destroy()
    this.#idle.clear()
  }

  /** Opens a connection with Latin-1 encoding. An error only closes the socket, so it may already be closed when it is returned. */
  open(origin: string, isForStream = false): Promise<TLSSocket> {
    const begin = (): Promise<TLSSocket> => HANDSHAKES.run(() => this.#connect(origin))
    return isForStream ? STREAM_HANDSHAKES.run(begin) : begin()
  }

  #connect(origin: string): Promise<TLSSocket> {
    const { hostname: host, port } = new URL(origin)
    const session = this.#sessions.get(origin)
    const socket = connect({
      host,
      port: Number(port),
      secureContext: this.#secureContext,
      ...(session && { session }),
    })
    socket.on('session', (next) => this.#sessions.set(origin, next))
    socket.on('close', () => this.#idle.get(origin) === socket && this.#idle.delete(origin))
    socket
      .on('error', () => {})
      .setEncoding('latin1')
      .setNoDelay(true)
    const timer = setTimeout(() => socket.destroy(), CONNECT_MS_MAX)
    return new Promise((resolve) => {
      const end = (): void => {
        clearTimeout(timer)
        resolve(socket)
      }
      socket.once('secureConnect', end).once('close', end)
    })
  }

  serializeRequest(
    origin: string,
    { method, target, form, contentType = 'application/x-www-form-urlencoded', isAnonymous }: Request,
  ): string {
    const login = isAnonymous === true ? '' : `authorization: Bearer ${this.#token}\r\n`
    const body =
      form === undefined ? '\r\n' : `content-type: ${contentType}\r\ncontent-length: ${form.length}\r\n\r\n${form}`
    return `${method} ${target} HTTP/1.1\r\nhost: ${origin.slice('https://'.length)}\r\nconnection: keep-alive\r\n${login}x-muster-login: explain\r\n${body}`
  }

  async #request(origin: string, request: Request, timeoutMs: number): Promise<RawResponse> {
    const socket = this.#idle.get(origin) ?? (await this.open(origin))
    if (socket.destroyed) throw new Error('no connection')
    if (this.#idle.get(origin) === socket) this.#idle.delete(origin)
    return new Promise((resolve, reject) => {
      let text = ''
      const timer = setTimeout(() => socket.destroy(), timeoutMs)
      const onClose = (): void => {
        clearTimeout(timer)
        reject(new Error('the connection has ended'))
      }
      const onData = (chunk: string): void => {
        text += chunk
        const response = parseResponse(text)
        if (response === undefined) return
        clearTimeout(timer)
        socket.off('data', onData).off('close', onClose)
        if (this.#idle.has(origin)) socket.destroy()
        else this.#idle.set(origin, socket)
        resolve(response)
      }
      socket.on('data', onData).on('close', onClose).write(this.serializeRequest(origin, request), 'latin1')
    })
  }
}

/** Returns undefined while the response is incomplete. */
function parseResponse(text: string): RawResponse | undefined {
  const bodyAt = text.indexOf('\r\n\r\n') + 4
  if (bodyAt < 4) return undefined
  const headers: Record<string, string> = {}
  for (const [, name = '', value = ''] of text.slice(0, bodyAt).matchAll(/^([\w-]+): (.*)$/gm))
    headers[name.toLowerCase()] = value
  const length = headers['content-length']
  if (length === undefined ? !text.endsWith('\r\n0\r\n\r\n') : text.length < bodyAt + Number(length)) return undefined
  // JSON contains no CR, so the lines alternate between chunk sizes and chunk data.
  const lines = text.slice(bodyAt).split('\r\n')
  const bodyText = length === undefined ? lines.filter((_, at) => at % 2 === 1).join('') : text.slice(bodyAt)
  const body = { text: async () => bodyText, dump: async () => {} } as ResponseBody
  return { status: Number(text.slice(9, 12)), headers: { ...headers, 'content-length': String(bodyText.length) }, body }
}
