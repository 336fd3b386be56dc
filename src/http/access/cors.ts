/**
 * Selects the CORS headers for a response. They are the same three headers that etcd sends.
 */
import type { IncomingMessage } from 'node:http'

/** The allowed origins: `'*'`, a list that is compared verbatim, or undefined for none. */
export type CorsOption = '*' | readonly string[] | undefined

/** Headers as a flat array: name, value, name, value. */
export type HeaderPairs = readonly string[]

const NONE: HeaderPairs = []

/** Looks up the CORS headers for each response. */
export class Cors {
  readonly #always: HeaderPairs | undefined
  readonly #byOrigin = new Map<string, HeaderPairs>()

  constructor(option: CorsOption) {
    if (option === undefined || option.length === 0) this.#always = NONE
    else if (option === '*' || option.includes('*')) this.#always = pairsFor('*')
    else for (const origin of option) this.#byOrigin.set(origin, pairsFor(origin))
  }

  /** Returns the CORS headers for a request, or an empty array if its origin is not allowed. */
  pairs(request: IncomingMessage): HeaderPairs {
    if (this.#always !== undefined) return this.#always
    const origin = request.headers.origin
    return (origin === undefined ? undefined : this.#byOrigin.get(origin)) ?? NONE
  }
}

function pairsFor(origin: string): HeaderPairs {
  return [
    'Access-Control-Allow-Headers',
    'accept, content-type, authorization',
    'Access-Control-Allow-Methods',
    'POST, GET, OPTIONS, PUT, DELETE',
    'Access-Control-Allow-Origin',
    origin,
  ]
}
