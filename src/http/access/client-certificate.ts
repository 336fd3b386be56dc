/**
 * Reads the common name of a verified client certificate, once per connection. `guard.ts` maps the name to a user.
 */
import type { Socket } from 'node:net'
import type { PeerCertificate } from 'node:tls'

/** The parts of a TLS socket that are used here. */
interface SecureSocket {
  readonly authorized: boolean
  getPeerCertificate(): Partial<PeerCertificate>
}

/** The cached name for each socket. An empty string means that there is none. */
const names = new WeakMap<Socket, string>()

/** Returns the common name of the client's own certificate, never that of an issuer. Undefined if there is no verified certificate. */
export function verifiedCommonName(socket: Socket): string | undefined {
  let name = names.get(socket)
  if (name === undefined) {
    name = isSecure(socket) && socket.authorized ? lastOf(socket.getPeerCertificate().subject?.CN) : ''
    names.set(socket, name)
  }
  return name === '' ? undefined : name
}

function isSecure(socket: object): socket is SecureSocket {
  return 'getPeerCertificate' in socket && 'authorized' in socket
}

/** A subject may hold several names; Go, and so etcd, takes the last. */
function lastOf(names: string | readonly string[] | undefined): string {
  return (typeof names === 'string' ? names : names?.at(-1)) ?? ''
}
