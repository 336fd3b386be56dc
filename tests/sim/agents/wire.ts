/** The network between a client and the store. Requests are delayed and reordered, and a partitioned process receives no responses. */
import { EventEmitter } from 'node:events'
import { Readable } from 'node:stream'
import { sendWithRedirects } from '../../../src/client/transport/transport.ts'
import { current, later, now } from './scheduler.ts'

const latencyMs = (): number => 1 + 40 * Math.random() ** 8
const timeout = (): Error => Object.assign(new Error('no answer in time'), { code: 'UND_ERR_HEADERS_TIMEOUT' })

export class SimWire {
  readonly #process = current()

  isNeverSent(): boolean {
    return false
  }

  async close(): Promise<void> {}

  send(endpoint, ask, timeoutMs) {
    return sendWithRedirects(endpoint, ask.target, () => this.#request(ask, timeoutMs))
  }

  async #request(ask, timeoutMs) {
    const from = this.#process
    const { signal } = ask
    signal?.throwIfAborted()
    const { promise, resolve, reject } = Promise.withResolvers()
    const giveUp = (): void => later(timeoutMs, () => reject(timeout()), from)
    const response = new Response(from, resolve, giveUp)
    const abort = (): void => {
      reject(signal.reason)
      response.destroy()
    }
    signal?.addEventListener('abort', abort)
    // A slow member still serves a request whose client has given up.
    const { slowMs } = from.world
    if (slowMs > 0) giveUp()
    later(latencyMs() + (slowMs && slowMs * Math.random()), () =>
      from.isCutOff ? giveUp() : from.world.store.serve(ask, from, response),
    )
    try {
      return await promise
    } finally {
      if (ask.isWatch !== true) signal?.removeEventListener('abort', abort)
    }
  }
}

/** As much of a `ServerResponse` as the routes use. */
class Response extends EventEmitter {
  readonly req = { socket: this, resume() {} }
  readonly socket = null
  destroyed = false
  #isChunked = false
  #head
  #stream: Readable | undefined
  #arrivesMs = 0

  constructor(to, onHead, onLost) {
    super()
    Object.assign(this, { to, onHead, onLost })
  }

  writeHead(status, pairs): void {
    this.#head = { status, headers: {} }
    for (let at = 0; at < pairs.length; at += 2) this.#head.headers[pairs[at].toLowerCase()] = pairs[at + 1]
  }

  end(text): void {
    this.writableFinished = true
    if (this.#isChunked) return this.#carry(() => this.#stream.push(null))
    this.#head.headers['content-length'] = 0
    this.#carry(() => this.onHead({ ...this.#head, body: new Body(text) }))
  }

  write(text): boolean {
    this.#isChunked = true
    this.#carry(() => {
      this.#stream ??= new Readable({ read() {} }).on('close', () => this.destroy()).on('error', () => {})
      this.onHead({ ...this.#head, body: this.#stream })
      this.#stream.push(text)
    })
    return true
  }

  destroy(): void {
    if (this.destroyed) return
    this.destroyed = true
    this.onLost()
    later(0, () => this.emit('close'))
    later(0, () => this.#stream?.destroy(Object.assign(new Error('reset'), { code: 'ECONNRESET' })), this.to)
  }

  #carry(arrive: () => void): void {
    if (this.to.isCutOff || !this.to.isAlive || Math.random() < this.to.world.lossRate) return this.destroy()
    this.#arrivesMs = Math.max(this.#arrivesMs + 0.001, now() + latencyMs())
    later(this.#arrivesMs - now(), () => this.destroyed || arrive(), this.to)
  }
}

/** A whole answer. A real stream for each would cost more than the rest of a request. */
class Body extends EventEmitter {
  constructor(text: string) {
    super()
    this.text = async () => text
  }

  async *[Symbol.asyncIterator]() {
    yield Buffer.from(await this.text())
  }

  async dump(): Promise<void> {}

  destroy(): void {}
}
