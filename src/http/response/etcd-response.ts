/**
 * A response that writes fastify's headers as etcd would.
 *
 * fastify writes header names in lower case, but scripts grep for `X-Etcd-Index`. So this class applies Go's capitalization and order for
 * all routes.
 */

import { type OutgoingHttpHeaders, ServerResponse } from 'node:http'
import type { HeaderList } from '../access/cors.ts'
import { HTTP_LIMITS } from '../limits.ts'
import { closeIfUnread, LARGE_BODY_BYTES, prepareHead, TEXT_TYPE, UNCHUNKED_BYTES_MAX } from './send.ts'

export class EtcdResponse extends ServerResponse {
  /** The CORS headers, which are sent first. The request listener sets them. */
  cors: HeaderList = []

  override writeHead(status: number, ...rest: unknown[]): this {
    const [headers] = rest
    // Only fastify passes an object. A flat array is already in its final form.
    if (typeof headers !== 'object' || Array.isArray(headers)) return super.writeHead(status, ...(rest as []))
    return super.writeHead(status, this.#toHeaderList(headers as OutgoingHttpHeaders))
  }

  #toHeaderList(headers: OutgoingHttpHeaders): string[] {
    const { 'content-length': length, 'content-type': type } = headers
    // Where etcd lets its HTTP library guess the content type, that header comes last.
    const isGuessed = type === TEXT_TYPE && headers['x-content-type-options'] === undefined
    const list: string[] = []
    for (const name of Object.keys(headers).sort()) {
      if (name !== 'content-length' && !(isGuessed && name === 'content-type'))
        list.push(canonicalName(name), `${headers[name]}`)
    }
    const head = prepareHead(this, list)
    // A numeric length was set by the route itself, and is always sent.
    if (typeof length === 'number' || Number(length) <= UNCHUNKED_BYTES_MAX) head.push('Content-Length', `${length}`)
    if (isGuessed) head.push('Content-Type', type)
    if (Number(length) > LARGE_BODY_BYTES) process.nextTick(closeIfUnread, this, HTTP_LIMITS.stallMsMax)
    return head
  }
}

/** Only header names from our own code are cached, so the size is bounded. */
const canonicalNames = new Map<string, string>()

function canonicalName(name: string): string {
  if (!canonicalNames.has(name))
    canonicalNames.set(
      name,
      name.replace(/\b[a-z]/g, (letter) => letter.toUpperCase()),
    )
  return canonicalNames.get(name) as string
}
