/**
 * Who asks Consul's API, and which services they may see.
 *
 * Owns: the token, which is one of muster's or `USER:PASSWORD`, and the right that a service takes.
 */

import type { FastifyReply, FastifyRequest } from 'fastify'
import { TOKEN_PATTERN } from '../../api.ts'
import type { Caller } from '../access/caller.ts'
import { mayAccess } from '../access/rights.ts'

export interface Reader {
  /** Equal for two readers only if they see the same. */
  readonly key: string
  mayRead(service: string): boolean
}

const ANYBODY: Reader = { key: '', mayRead: () => true }

/** @param directory Of all services. */
export function readerOf(caller: Caller, directory: string): Reader {
  if (caller.identity === 'unchecked') return ANYBODY
  // A guest may be allowed to list a directory and not its hidden records, which these answers show.
  const mayRead = (name: string): boolean =>
    mayAccess(caller, 'read', `${directory}/${name}`, true) &&
    mayAccess(caller, 'read', `${directory}/${name}/_meta`, true)
  return { key: caller.user === undefined ? 'guest' : `user ${caller.user.user}`, mayRead }
}

/** A hook that turns a token into the header that the guard knows. As in Consul, the parameter comes before the headers. */
export function tokenAsLogin(
  { raw: { headers }, query }: FastifyRequest,
  _reply: FastifyReply,
  done: () => void,
): void {
  const [parameter] = [(query as { readonly token?: string | string[] }).token].flat()
  const header = String(headers['x-consul-token'] ?? '') || /^bearer (.+)$/i.exec(headers.authorization ?? '')?.[1]
  const token = parameter ? Buffer.from(parameter) : header && Buffer.from(header, 'latin1')
  if (token)
    headers.authorization = TOKEN_PATTERN.test(`${token}`) ? `Bearer ${token}` : `Basic ${token.toString('base64')}`
  done()
}
