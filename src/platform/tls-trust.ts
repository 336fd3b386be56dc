/**
 * Defines how outgoing TLS connections verify their servers. Every such connection takes its options from `verifyingOptions`.
 *
 * If no CA is given, the CAs of Node.js are trusted and, as in Go programs, the system's CAs too. Administrators expect every program to
 * trust a CA that they add to the system, but Node.js does not do so by default.
 */
import tls, { type ConnectionOptions, type SecureContext } from 'node:tls'

/** The CAs as PEM texts. Empty if Node.js is too old to list them, in which case its built-in list applies. */
export function systemCas(): readonly string[] {
  const get = tls.getCACertificates as typeof tls.getCACertificates | undefined
  return get === undefined ? [] : [...new Set([...get('default'), ...get('system')])]
}

type Trust = Pick<ConnectionOptions, 'ca' | 'cert' | 'key' | 'secureContext' | 'rejectUnauthorized'>

/**
 * Options for `tls.connect` that verify the server, unless `given` itself turns that off.
 *
 * Node.js takes its default from `NODE_TLS_REJECT_UNAUTHORIZED`. That variable is set for an application, and muster shares the
 * application's environment or process. So the default is never left to Node.js.
 */
export function verifyingOptions<Given extends Trust>(given?: Given): Given & Trust {
  const secureContext = given?.secureContext ?? contextOf(given ?? {})
  return { ...(given as Given), secureContext, rejectUnauthorized: given?.rejectUnauthorized !== false }
}

/** Created on first use, since reading the CA lists takes a tenth of a second. */
let systemContext: SecureContext | undefined

function contextOf(given: Trust): SecureContext {
  const { ca, cert, key } = given
  const create = (): SecureContext => {
    const roots = ca ?? [...systemCas()]
    return tls.createSecureContext({ ...given, ca: roots.length === 0 ? undefined : roots })
  }
  if (ca !== undefined || cert !== undefined || key !== undefined) return create()
  systemContext ??= create()
  return systemContext
}
