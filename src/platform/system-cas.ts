/**
 * Who vouches for servers where nobody was named: the CAs that Node.js knows and, as for Go's programs, those of the machine.
 *
 * Owns: the list, and what is made of it once for all connections. Administrators add a CA of their own to the machine, and
 * every program there trusts it; Node.js alone does not.
 */
import tls, { type SecureContext } from 'node:tls'

/** PEM texts. Empty where Node.js is too old to tell: its own list counts then. */
export function systemCas(): readonly string[] {
  const get = tls.getCACertificates as typeof tls.getCACertificates | undefined
  return get === undefined ? [] : [...new Set([...get('default'), ...get('system')])]
}

let shared: SecureContext | undefined

/**
 * For the next connection to a server that is checked by those. Made when it is first asked for: reading the lists takes a tenth of a second.
 *
 * @param own what this side shows of itself, in PEM.
 */
export function systemCaContext(own: { readonly cert?: string; readonly key?: string } = {}): SecureContext {
  if (own.cert !== undefined || own.key !== undefined) return contextOf(own)
  shared ??= contextOf({})
  return shared
}

function contextOf(own: { readonly cert?: string; readonly key?: string }): SecureContext {
  const roots = systemCas()
  return tls.createSecureContext({ ...own, ...(roots.length === 0 ? {} : { ca: [...roots] }) })
}
