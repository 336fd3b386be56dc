/**
 * Selects the CORS headers for a response. They are the same three headers that etcd sends.
 */
import type { IncomingMessage } from 'node:http'

/** The allowed origins: `'*'`, a list that is compared verbatim, or undefined for none. */
export type CorsOption = '*' | readonly string[] | undefined

/** Headers as a flat array: name, value, name, value. */
export type HeaderList = readonly string[]

const NO_HEADERS: HeaderList = []

/** Looks up the CORS headers for each response. */
export class Cors {
  readonly #forAllOrigins: HeaderList | undefined
  readonly #byOrigin = new Map<string, HeaderList>()

  constructor(option: CorsOption) {
    if (option === undefined || option.length === 0) this.#forAllOrigins = NO_HEADERS
    else if (option === '*' || option.includes('*')) this.#forAllOrigins = corsHeaders('*')
    else for (const origin of option) this.#byOrigin.set(origin, corsHeaders(origin))
  }

  /** Returns the CORS headers for a request, or an empty array if its origin is not allowed. */
  headersFor(request: IncomingMessage): HeaderList {
    if (this.#forAllOrigins !== undefined) return this.#forAllOrigins
    const origin = request.headers.origin
    return (origin === undefined ? undefined : this.#byOrigin.get(origin)) ?? NO_HEADERS
  }
}

function corsHeaders(origin: string): HeaderList {
  return [
    'Access-Control-Allow-Headers',
    'accept, content-type, authorization',
    'Access-Control-Allow-Methods',
    'POST, GET, OPTIONS, PUT, DELETE',
    'Access-Control-Allow-Origin',
    origin,
  ]
}
