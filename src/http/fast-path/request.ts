/**
 * Parses the first packet of a request, and decides whether the fast path can serve it.
 *
 * It recognizes only the common requests of key clients and agents: a known method, a clean target, the whole body and nothing after it.
 * Everything else is left untouched for `node:http`.
 */

import { copyString } from '../../store/tree/path.ts'
import type { KeysInput } from '../keys/handler.ts'
import { SMALL_BODY_BYTES_MAX } from '../request/body.ts'
import { keyIn, parseTarget } from '../request/target.ts'
import { parseHead, type RequestHead } from './head.ts'

export interface FastPathRequest extends KeysInput, Pick<RequestHead, 'authorization' | 'closesConnection'> {
  readonly kind: 'keys' | 'renewal' | 'events'
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE'
}

/** A request that the fast path cannot serve, or not yet, but whose length it knows. */
export interface OtherRequest extends Pick<RequestHead, 'closesConnection'> {
  /**
   * `partial`: the fast path can serve it once the rest of the body arrives, which Java and Python send in a separate packet. `routed`: it
   * must go through `node:http`.
   */
  readonly kind: 'partial' | 'routed'
  /** The number of body bytes that have not arrived yet. */
  readonly missingBytes: number
}

/** The size limit of a fast-path request, and of any headers that are parsed here. */
const REQUEST_BYTES_MAX = SMALL_BODY_BYTES_MAX + 4096

const REQUEST_LINE = /^(GET|PUT|POST|DELETE|HEAD) (\/[!-~]*) HTTP\/1\.1\r\n/

/** Reads the packets of one connection. */
export class FastPathParser {
  /** The previous request's headers, cached because a client's requests mostly differ only in target and body. */
  #head: RequestHead | undefined

  /** Returns undefined if the connection must be handed to `node:http` permanently. */
  read(packet: Buffer, headerBytesMax = REQUEST_BYTES_MAX): FastPathRequest | OtherRequest | undefined {
    const text = packet.toString('latin1', 0, REQUEST_BYTES_MAX)
    const line = REQUEST_LINE.exec(text)
    if (line === null) return undefined
    const headAt = line[0].length
    const bodyAt = text.indexOf('\r\n\r\n', headAt - 2) + 4
    const head = bodyAt < 4 || bodyAt > headerBytesMax ? undefined : this.#headOf(text.slice(headAt, bodyAt))
    if (head === undefined) return undefined
    const { bodyBytes, closesConnection, authorization } = head
    const missingBytes = bodyAt + bodyBytes - packet.length
    const method = line[1] as FastPathRequest['method'] | 'HEAD'
    if (missingBytes < 0 || (bodyBytes > 0 && method !== 'PUT' && method !== 'POST')) return undefined
    const target = parseTarget(line[2] as string)
    if (target.kind !== 'path') return { kind: 'routed', missingBytes, closesConnection }
    const kind = kindOf(method, target.path)
    const path = kind !== 'keys' ? '' : head.hasFormOrNoBody ? keyIn(target.path) : undefined
    if (path === undefined || method === 'HEAD' || head.isFromBrowser || bodyAt + bodyBytes > REQUEST_BYTES_MAX)
      return { kind: 'routed', missingBytes, closesConnection }
    if (missingBytes > 0) return { kind: 'partial', missingBytes, closesConnection }
    return { kind, method, path, query: target.query, body: text.slice(bodyAt), authorization, closesConnection }
  }

  #headOf(text: string): RequestHead | undefined {
    if (this.#head?.text === text) return this.#head
    // Copy the text, so that the cached headers do not keep the whole packet in memory.
    const head = parseHead(copyString(text))
    if (head !== undefined) this.#head = head
    return head
  }
}

function kindOf(method: string, path: string): FastPathRequest['kind'] {
  if (method === 'POST' && path === '/muster/v1/renew') return 'renewal'
  return method === 'GET' && path === '/muster/v1/events' ? 'events' : 'keys'
}
