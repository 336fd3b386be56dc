/**
 * Plain requests, recognised in one packet.
 *
 * Owns: what clients of the key space send all day: a known method, a clean target, headers that are known, the whole body and nothing
 * behind it. Leaves to `node:http` everything else. What is not recognised beyond doubt was not touched.
 */

import { ownString } from '../../store/tree/path.ts'
import { isBrowserAgent } from '../access/browsers.ts'
import type { KeysInput } from '../keys/handler.ts'
import { SMALL_BYTES_MAX } from '../request/body.ts'
import { FORM } from '../request/media-type.ts'
import { HOST } from '../request/protocol-checks.ts'
import { keyIn, parseTarget } from '../request/target.ts'

export interface PlainRequest extends KeysInput {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE'
  /** The header; empty where there is none. */
  readonly authorization: string
  /** It says `Connection: close`. */
  readonly isLast: boolean
}

/** Packets beyond this are not looked at. Bytes. */
const PACKET_BYTES_MAX = SMALL_BYTES_MAX + 4096

const REQUEST_LINE = /^(GET|PUT|POST|DELETE) (\/v2\/keys[!-~]*) HTTP\/1\.1\r\n/
const HEADER = /^([A-Za-z0-9-]+): ([ -~]*)$/
const LENGTH = /^(?:0|[1-9][0-9]{0,8})$/
/** Nobody looks at these. The last matters only to a user who is denied, and that request is declined. */
const WITHOUT_EFFECT = new Set(['accept', 'accept-encoding', 'cache-control', 'x-muster-login'])

/** What a head says that matters here. */
interface Head {
  readonly text: string
  /** Of the body, which is a form where there is any. */
  readonly bytes: number
  readonly isLast: boolean
  readonly authorization: string
}

/** Reads the packets of one connection. */
export class PlainReader {
  /** The last one: a client's requests mostly differ in their targets and bodies only. */
  #head: Head | undefined

  /** The request that `packet` is, or undefined: it is none, or not as plain as that. */
  read(packet: Buffer): PlainRequest | undefined {
    if (packet.length > PACKET_BYTES_MAX) return undefined
    const text = packet.toString('latin1')
    const line = REQUEST_LINE.exec(text)
    if (line === null) return undefined
    const headAt = line[0].length
    const bodyAt = text.indexOf('\r\n\r\n', headAt - 2) + 4
    if (bodyAt < 4) return undefined
    const head = this.#headOf(text.slice(headAt, bodyAt))
    if (head === undefined || bodyAt + head.bytes !== text.length) return undefined
    const method = line[1] as PlainRequest['method']
    if (head.bytes > 0 && method !== 'PUT' && method !== 'POST') return undefined
    const target = parseTarget(line[2] as string)
    const path = target.kind === 'path' ? keyIn(target.path) : undefined
    if (target.kind !== 'path' || path === undefined) return undefined
    const body = head.bytes > 0 ? text.slice(bodyAt) : ''
    return { method, path, query: target.query, body, authorization: head.authorization, isLast: head.isLast }
  }

  #headOf(text: string): Head | undefined {
    if (this.#head?.text === text) return this.#head
    // What is kept of it must not keep the packet.
    const head = parseHead(ownString(text))
    if (head !== undefined) this.#head = head
    return head
  }
}

function parseHead(text: string): Head | undefined {
  let bytes = 0
  let hasLength = false
  let isForm = false
  let hasHost = false
  let isLast = false
  let authorization: string | undefined
  for (const line of text.slice(0, -4).split('\r\n')) {
    const [, name = '', value = ''] = HEADER.exec(line) ?? []
    switch (name.toLowerCase()) {
      case 'host':
        if (hasHost || !HOST.test(value)) return undefined
        hasHost = true
        break
      case 'content-length':
        if (hasLength || !LENGTH.test(value)) return undefined
        hasLength = true
        bytes = Number(value)
        break
      case 'content-type':
        if (isForm || value !== FORM) return undefined
        isForm = true
        break
      case 'authorization':
        if (authorization !== undefined) return undefined
        authorization = value
        break
      case 'connection':
        if (value.toLowerCase() === 'close') isLast = true
        else if (value.toLowerCase() !== 'keep-alive') return undefined
        break
      case 'user-agent':
        // A browser's Host has to be checked. Its other signs are headers that are not known here.
        if (isBrowserAgent(value)) return undefined
        break
      default:
        if (!WITHOUT_EFFECT.has(name.toLowerCase())) return undefined
    }
  }
  if (!hasHost || (bytes > 0 && !isForm)) return undefined
  return { text, bytes, isLast, authorization: authorization ?? '' }
}
