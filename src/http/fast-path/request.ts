/**
 * Sorts the packet with which a request begins.
 *
 * Owns: what clients of the key space and agents send all day: a known method, a clean target, the whole body and nothing behind it. Leaves to
 * `node:http` everything else. What is not recognised beyond doubt was not touched.
 */

import { ownString } from '../../store/tree/path.ts'
import type { KeysInput } from '../keys/handler.ts'
import { SMALL_BYTES_MAX } from '../request/body.ts'
import { keyIn, parseTarget } from '../request/target.ts'
import { type Head, parseHead } from './head.ts'

export interface PlainRequest extends KeysInput, Pick<Head, 'authorization' | 'isLast'> {
  readonly kind: 'keys' | 'renewal' | 'events'
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE'
}

/** A request of which the fast path knows where it ends. */
export interface OtherRequest extends Pick<Head, 'isLast'> {
  /** `begun`: it will be plain with the rest of its body, which Java and Python send in a packet of its own. */
  readonly kind: 'begun' | 'routed'
  readonly missingBytes: number
}

/** Of a plain request, and of any head that is looked at. */
const REQUEST_BYTES_MAX = SMALL_BYTES_MAX + 4096

const REQUEST_LINE = /^(GET|PUT|POST|DELETE|HEAD) (\/[!-~]*) HTTP\/1\.1\r\n/

/** Reads the packets of one connection. */
export class PlainReader {
  /** The last one: a client's requests mostly differ in their targets and bodies only. */
  #head: Head | undefined

  /** Undefined: the connection belongs to `node:http` from here on. */
  read(packet: Buffer, headBytesMax = REQUEST_BYTES_MAX): PlainRequest | OtherRequest | undefined {
    const text = packet.toString('latin1', 0, REQUEST_BYTES_MAX)
    const line = REQUEST_LINE.exec(text)
    if (line === null) return undefined
    const headAt = line[0].length
    const bodyAt = text.indexOf('\r\n\r\n', headAt - 2) + 4
    const head = bodyAt < 4 || bodyAt > headBytesMax ? undefined : this.#headOf(text.slice(headAt, bodyAt))
    if (head === undefined) return undefined
    const { bytes, isLast, authorization } = head
    const missingBytes = bodyAt + bytes - packet.length
    const method = line[1] as PlainRequest['method'] | 'HEAD'
    if (missingBytes < 0 || (bytes > 0 && method !== 'PUT' && method !== 'POST')) return undefined
    const target = parseTarget(line[2] as string)
    if (target.kind !== 'path') return { kind: 'routed', missingBytes, isLast }
    const kind = kindOf(method, target.path)
    const path = kind !== 'keys' ? '' : head.suitsKeys ? keyIn(target.path) : undefined
    if (path === undefined || method === 'HEAD' || head.isOfBrowser || bodyAt + bytes > REQUEST_BYTES_MAX)
      return { kind: 'routed', missingBytes, isLast }
    if (missingBytes > 0) return { kind: 'begun', missingBytes, isLast }
    return { kind, method, path, query: target.query, body: text.slice(bodyAt), authorization, isLast }
  }

  #headOf(text: string): Head | undefined {
    if (this.#head?.text === text) return this.#head
    // What is kept of it must not keep the packet.
    const head = parseHead(ownString(text))
    if (head !== undefined) this.#head = head
    return head
  }
}

function kindOf(method: string, path: string): PlainRequest['kind'] {
  if (method === 'POST' && path === '/muster/v1/renew') return 'renewal'
  return method === 'GET' && path === '/muster/v1/events' ? 'events' : 'keys'
}
