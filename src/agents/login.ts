/**
 * Identifies the login with which an agent reads the store. The login determines who may read the agent's files, and whether a cache
 * belongs to the agent.
 */
import { createHash } from 'node:crypto'
import { resolve } from 'node:path'
import type { ClientOptions } from '../client/options.ts'
import type { ClientLogin } from '../client/transport/credentials.ts'

/** A name for the login that contains no secret, and stays the same when the secret in a file is replaced. Undefined if there is no login. */
export function loginName({ auth, tls }: Pick<ClientOptions, 'auth' | 'tls'>): string | undefined {
  // A member authenticates by certificate only if a request has no other credentials.
  if (auth !== undefined) return nameOf(auth)
  if (tls?.certFile !== undefined) return `file ${resolve(tls.certFile)}`
  return tls?.cert === undefined ? undefined : `certificate ${hashOf(tls.cert)}`
}

function nameOf(auth: ClientLogin): string {
  if (typeof auth === 'string') return `user ${auth.split(':')[0]}`
  if ('username' in auth) return `user ${auth.username}`
  if ('token' in auth) return `token ${hashOf(auth.token)}`
  return `file ${resolve('tokenFile' in auth ? auth.tokenFile : auth.connectionFile)}`
}

function hashOf(text: string): string {
  return createHash('sha256').update(text).digest('hex')
}
