/**
 * Authentication for Consul's API, and the check of which services a caller may see.
 *
 * A Consul token is either a muster token or `USER:PASSWORD`.
 */

import type { IncomingHttpHeaders } from 'node:http'
import type { FastifyReply, FastifyRequest } from 'fastify'
import { TOKEN_PATTERN } from '../../api.ts'
import type { Caller } from '../access/caller.ts'
import { mayAccess } from '../access/key-authorizer.ts'

export interface ServiceAccess {
  /** A cache key. It is equal for two callers only if they may see the same services. */
  readonly key: string
  mayRead(service: string): boolean
}

const UNRESTRICTED: ServiceAccess = { key: '', mayRead: () => true }

/** @param directory The directory that contains all services. */
export function serviceAccessOf(caller: Caller, directory: string): ServiceAccess {
  if (caller.identity === 'authDisabled') return UNRESTRICTED
  // A guest may be allowed to list a directory but not its hidden records, which these responses include.
  const mayRead = (name: string): boolean =>
    mayAccess(caller, 'read', `${directory}/${name}`, true) &&
    mayAccess(caller, 'read', `${directory}/${name}/_meta`, true)
  return { key: caller.user === undefined ? 'guest' : `user ${caller.user.user}`, mayRead }
}

/** The Consul token of a request. As in Consul, the query parameter takes precedence over the headers. */
export function consulTokenOf(parameter: string | null | undefined, headers: IncomingHttpHeaders): Buffer | undefined {
  if (parameter) return Buffer.from(parameter)
  const header = String(headers['x-consul-token'] ?? '') || /^bearer (.+)$/i.exec(headers.authorization ?? '')?.[1]
  return header ? Buffer.from(header, 'latin1') : undefined
}

/** A hook that turns a Consul token into the `Authorization` header that the guard reads. */
export function tokenToAuthorization(
  { raw: { headers }, query }: FastifyRequest,
  _reply: FastifyReply,
  done: () => void,
): void {
  const [parameter] = [(query as { readonly token?: string | string[] }).token].flat()
  const token = consulTokenOf(parameter, headers)
  if (token)
    headers.authorization = TOKEN_PATTERN.test(`${token}`) ? `Bearer ${token}` : `Basic ${token.toString('base64')}`
  done()
}
