/** A connection that sends recorded requests byte for byte, one at a time. An HTTP library would add its own headers. */
import { connect, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { REQUEST_MS_MAX } from '../requests.ts'

export interface RawHttpResponse {
  readonly status: number
  readonly body: string
  /** The size of the response, including headers. */
  readonly bytes: number
}

export class RawConnection implements Disposable {
  readonly #socket: Socket
  #text = ''
  #pending: PromiseWithResolvers<RawHttpResponse> | undefined

  constructor(url: string) {
    const { protocol, hostname: host, port } = new URL(url)
    const address = { host, port: Number(port) }
    // Benchmark servers use self-signed certificates.
    this.#socket = protocol === 'https:' ? connectTls({ ...address, rejectUnauthorized: false }) : connect(address)
    this.#socket
      .setNoDelay()
      .setTimeout(REQUEST_MS_MAX, () => this.#pending?.reject(new Error(`${url} does not answer`)))
      .on('data', (chunk: Buffer) => this.#receive(chunk))
      .on('error', (error) => this.#pending?.reject(error))
      .on('close', () => this.#pending?.reject(new Error(`${url} closed a connection`)))
  }

  send(request: string): Promise<RawHttpResponse> {
    if (this.#socket.destroyed) return Promise.reject(new Error('the connection is closed'))
    this.#pending = Promise.withResolvers()
    this.#socket.write(request)
    return this.#pending.promise
  }

  [Symbol.dispose](): void {
    this.#socket.destroy()
  }

  #receive(chunk: Buffer): void {
    this.#text += chunk.toString('latin1')
    const text = this.#text
    const body = parseBody(text)
    if (body === undefined) return
    this.#text = ''
    this.#pending?.resolve({ status: Number(text.split(' ', 2)[1]), body, bytes: text.length })
    this.#pending = undefined
  }
}

/** Returns the body, or undefined while the response is incomplete. */
function parseBody(text: string): string | undefined {
  const headersEnd = text.indexOf('\r\n\r\n')
  if (headersEnd === -1) return undefined
  const rest = text.slice(headersEnd + 4)
  const length = /^content-length: (\d+)/im.exec(text.slice(0, headersEnd))?.[1]
  if (length !== undefined) return rest.length < Number(length) ? undefined : rest
  if (!text.endsWith('\r\n0\r\n\r\n')) return undefined
  // These servers' JSON contains no carriage return, so the lines alternate between chunk sizes and chunk data.
  return rest
    .split('\r\n')
    .filter((_, at) => at % 2 === 1)
    .join('')
}
