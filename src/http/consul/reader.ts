/**
 * Who asks Consul's API, and which services they may see.
 *
 * Owns: the token, which is `USER:PASSWORD`, and the right that a service takes.
 */
import type { IncomingMessage } from 'node:http'
import type { Guard } from '../access/guard.ts'
import { Rights } from '../changes/rights.ts'
import { ConsulRefusal } from './query.ts'

export interface Reader {
  /** Equal for two readers only if they see the same. */
  readonly key: string
  mayRead(service: string): boolean
}

const ANYBODY: Reader = { key: '', mayRead: () => true }

/** Never settles if the client goes away before. @param directory Of all services. @throws ConsulRefusal */
export function readerOf(request: IncomingMessage, guard: Guard, directory: string): Promise<Reader> {
  if (!guard.enabled) return Promise.resolve(ANYBODY)
  const login = loginOf(request)
  return new Promise((done, fail) => {
    const found: Parameters<Guard['identify']>[1] = (asker) => {
      if (asker === 'busy') return fail(new ConsulRefusal(429, 'too many logins are queued: retry later'))
      if (asker === 'refused') {
        return fail(new ConsulRefusal(403, 'Permission denied: wrong user or password. A token is USER:PASSWORD'))
      }
      const rights = new Rights(asker)
      // A guest may be allowed to list a directory and not its hidden records, which these answers show.
      const mayRead = (name: string): boolean =>
        rights.may('read', `${directory}/${name}`, true) && rights.may('read', `${directory}/${name}/_meta`, true)
      done({ key: `${login}\n${asker.author}`, mayRead })
    }
    guard.identify(request, found, login)
  })
}

/** As the header `Authorization` would have it; empty: there is none. */
function loginOf({ headers }: IncomingMessage): string {
  const { authorization = '' } = headers
  const token = String(headers['x-consul-token'] ?? '') || /^bearer (.+)$/i.exec(authorization)?.[1]
  return token === undefined ? authorization : `Basic ${Buffer.from(token, 'latin1').toString('base64')}`
}
