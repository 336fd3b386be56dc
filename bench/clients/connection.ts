/** A connection that sends recorded bytes as they are, one request at a time. An HTTP library would add headers of its own. */
import { connect, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { REQUEST_MS_MAX } from '../requests.ts'

export interface Answer {
  readonly status: number
  readonly body: string
  /** With the head. */
  readonly bytes: number
}

export class Connection implements Disposable {
  readonly #socket: Socket
  #text = ''
  #waiting: PromiseWithResolvers<Answer> | undefined

  constructor(url: string) {
    const { protocol, hostname: host, port } = new URL(url)
    const address = { host, port: Number(port) }
    // The servers of a benchmark sign their own certificates.
    this.#socket = protocol === 'https:' ? connectTls({ ...address, rejectUnauthorized: false }) : connect(address)
    this.#socket
      .setNoDelay()
      .setTimeout(REQUEST_MS_MAX, () => this.#waiting?.reject(new Error(`${url} does not answer`)))
      .on('data', (chunk: Buffer) => this.#receive(chunk))
      .on('error', (error) => this.#waiting?.reject(error))
      .on('close', () => this.#waiting?.reject(new Error(`${url} closed a connection`)))
  }

  send(request: string): Promise<Answer> {
    if (this.#socket.destroyed) return Promise.reject(new Error('the connection is closed'))
    this.#waiting = Promise.withResolvers()
    this.#socket.write(request)
    return this.#waiting.promise
  }

  [Symbol.dispose](): void {
    this.#socket.destroy()
  }

  #receive(chunk: Buffer): void {
    this.#text += chunk.toString('latin1')
    const text = this.#text
    const body = bodyOf(text)
    if (body === undefined) return
    this.#text = ''
    this.#waiting?.resolve({ status: Number(text.split(' ', 2)[1]), body, bytes: text.length })
    this.#waiting = undefined
  }
}

/** Undefined until the answer is complete. */
function bodyOf(text: string): string | undefined {
  const headEnd = text.indexOf('\r\n\r\n')
  if (headEnd === -1) return undefined
  const rest = text.slice(headEnd + 4)
  const length = /^content-length: (\d+)/im.exec(text.slice(0, headEnd))?.[1]
  if (length !== undefined) return rest.length < Number(length) ? undefined : rest
  if (!text.endsWith('\r\n0\r\n\r\n')) return undefined
  // The JSON of these servers has no carriage return, so sizes and chunks take turns.
  return rest
    .split('\r\n')
    .filter((_, at) => at % 2 === 1)
    .join('')
}
