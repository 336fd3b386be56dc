/**
 * Connections of a simulated agent: the bytes that undici sends, at a fraction of its CPU and memory. Ten thousand agents share two cores
 * with the members here.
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
 * Of all agents of this process. Real ones have a CPU each. Here a thousand handshakes at once would make every agent late for its own
 * timeouts. So they take turns, and streams give way to renewals as they do at a crowded member.
 */
const HANDSHAKES = new Semaphore(16)
const STREAM_HANDSHAKES = new Semaphore(2)

export class BareWire implements Transport {
  readonly #secureContext: SecureContext
  readonly #token: string
  /** Those that wait for no answer, by origin. */
  readonly #idle = new Map<string, TLSSocket>()
  /** By origin. */
  readonly #sessions = new Map<string, Buffer>()

  constructor(secureContext: SecureContext, token: string) {
    this.#secureContext = secureContext
    this.#token = token
  }

  send(endpoint: string, ask: Request, timeoutMs: number): Promise<StreamingResponse> {
    return sendWithRedirects(endpoint, ask.target, (origin) => this.#request(origin, ask, timeoutMs))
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

  /** A new connection that speaks Latin-1. Its errors show as its end, which may have come already. */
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
    const tooLong = setTimeout(() => socket.destroy(), CONNECT_MS_MAX)
    return new Promise((resolve) => {
      const end = (): void => {
        clearTimeout(tooLong)
        resolve(socket)
      }
      socket.once('secureConnect', end).once('close', end)
    })
  }

  textOf(
    origin: string,
    { method, target, form, contentType = 'application/x-www-form-urlencoded', isAnonymous }: Request,
  ): string {
    const login = isAnonymous === true ? '' : `authorization: Bearer ${this.#token}\r\n`
    const body =
      form === undefined ? '\r\n' : `content-type: ${contentType}\r\ncontent-length: ${form.length}\r\n\r\n${form}`
    return `${method} ${target} HTTP/1.1\r\nhost: ${origin.slice('https://'.length)}\r\nconnection: keep-alive\r\n${login}x-muster-login: explain\r\n${body}`
  }

  async #request(origin: string, ask: Request, timeoutMs: number): Promise<RawResponse> {
    const socket = this.#idle.get(origin) ?? (await this.open(origin))
    if (socket.destroyed) throw new Error('no connection')
    if (this.#idle.get(origin) === socket) this.#idle.delete(origin)
    return new Promise((resolve, reject) => {
      let text = ''
      const tooLong = setTimeout(() => socket.destroy(), timeoutMs)
      const onClose = (): void => {
        clearTimeout(tooLong)
        reject(new Error('the connection has ended'))
      }
      const onData = (piece: string): void => {
        text += piece
        const answer = answerIn(text)
        if (answer === undefined) return
        clearTimeout(tooLong)
        socket.off('data', onData).off('close', onClose)
        if (this.#idle.has(origin)) socket.destroy()
        else this.#idle.set(origin, socket)
        resolve(answer)
      }
      socket.on('data', onData).on('close', onClose).write(this.textOf(origin, ask), 'latin1')
    })
  }
}

/** Undefined: it is not complete yet. */
function answerIn(text: string): RawResponse | undefined {
  const bodyAt = text.indexOf('\r\n\r\n') + 4
  if (bodyAt < 4) return undefined
  const headers: Record<string, string> = {}
  for (const [, name = '', value = ''] of text.slice(0, bodyAt).matchAll(/^([\w-]+): (.*)$/gm))
    headers[name.toLowerCase()] = value
  const length = headers['content-length']
  if (length === undefined ? !text.endsWith('\r\n0\r\n\r\n') : text.length < bodyAt + Number(length)) return undefined
  // JSON has no CR, so every second piece is a chunk.
  const pieces = text.slice(bodyAt).split('\r\n')
  const whole = length === undefined ? pieces.filter((_, at) => at % 2 === 1).join('') : text.slice(bodyAt)
  const body = { text: async () => whole, dump: async () => {} } as ResponseBody
  return { status: Number(text.slice(9, 12)), headers: { ...headers, 'content-length': String(whole.length) }, body }
}
