/**
 * How an outgoing TLS connection verifies its server. Every such connection takes its options from `verifyingOptions`.
 *
 * Where no CA is named, the CAs of Node.js count and, as for Go's programs, those of the machine. Administrators add a CA of their own to the
 * machine, and every program there trusts it; Node.js alone does not.
 */
import tls, { type ConnectionOptions, type SecureContext } from 'node:tls'

/** PEM texts. Empty where Node.js is too old to tell: its own list counts then. */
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

/** Made at its first use: reading the lists of CAs takes a tenth of a second. */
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
