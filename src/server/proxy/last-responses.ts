/**
 * Remembers the last response to each of Consul's reads, for `consul-read.ts` to serve during an outage.
 *
 * Values may be secrets, so they stay in memory, and each login has its own entries.
 */
import { hash } from 'node:crypto'
import type { IncomingHttpHeaders } from 'node:http'
import { BodyCache } from '../../http/response/body-cache.ts'
import type { BodyRecorder } from './proxied-request.ts'

export interface LastResponse {
  readonly status: number
  /** The headers that describe the body, as a flat list of names and values. */
  readonly headers: readonly string[]
  readonly body: Buffer
  /** `X-Consul-Index`, or 0 for an endpoint that has none. */
  readonly index: number
  /** When a leader last confirmed the data, as a time from `performance.now()`. */
  readonly confirmedAtMs: number
}

/** These parameters say when and how fresh a response is wanted. They do not select what it contains. */
const TIMING_PARAMS = ['index', 'wait', 'stale', 'max_stale', 'consistent', 'cached']
const BODY_HEADERS = ['content-type', 'x-content-type-options', 'content-security-policy', 'x-consul-index']

/**
 * Returns the key under which a read's response is remembered. It is a hash, so it has a fixed size and holds no token.
 *
 * @param logins The headers with which the member may identify the caller. A token in the query is among `params`.
 */
export function responseKey(path: string, params: URLSearchParams, logins: readonly unknown[]): string {
  const selection = [...params].filter(([name]) => !TIMING_PARAMS.includes(name))
  return hash('sha256', JSON.stringify([path, selection, logins]), 'base64')
}

export function consulIndexOf(headers: IncomingHttpHeaders): number {
  return Number(headers['x-consul-index']) || 0
}

export class LastResponses {
  readonly #bytesMax: number
  readonly #cache: BodyCache<LastResponse>
  /** The size of the bodies that are still arriving. */
  #recordingBytes = 0

  /** @param bytesMax Bounds the remembered responses, and separately those that are still arriving. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
    this.#cache = new BodyCache(bytesMax)
  }

  find(key: string): LastResponse | undefined {
    return this.#cache.find({ resource: key, version: '' })
  }

  forget(key: string): void {
    this.#cache.drop(key)
  }

  /** Copies a body as it is forwarded, and remembers the response once it is complete. Returns undefined if it does not fit. */
  record(key: string, status: number, headers: IncomingHttpHeaders): BodyRecorder | undefined {
    const index = consulIndexOf(headers)
    const bytes = Number(headers['content-length'] ?? Number.POSITIVE_INFINITY)
    if (!this.#cache.fits(key, bytes) || this.#recordingBytes + bytes > this.#bytesMax) {
      // The client gets newer data than the proxy keeps, and must not be sent back to the older.
      if (this.find(key)?.index !== index) this.forget(key)
      return undefined
    }
    const response: LastResponse = {
      status,
      headers: BODY_HEADERS.flatMap((name) => (name in headers ? [name, String(headers[name])] : [])),
      // A slice of the shared pool would keep the whole pool alive.
      body: Buffer.allocUnsafeSlow(bytes),
      index,
      confirmedAtMs: performance.now() - (Number(headers['x-consul-lastcontact']) || 0),
    }
    this.#recordingBytes += bytes
    let receivedBytes = 0
    return {
      write: (chunk) => {
        receivedBytes += chunk.copy(response.body, receivedBytes)
      },
      close: () => {
        this.#recordingBytes -= bytes
        if (receivedBytes === bytes) this.#cache.store({ resource: key, version: '' }, response, bytes)
      },
    }
  }
}
