/**
 * Finds out which keys a guest (a client that does not log in) can read in the source or target of an import or export. Users and roles are
 * not copied, so a transfer could otherwise expose protected keys.
 */
import { ALL_KEYS, type GuestAccess, guestAccessOf } from '../../../src/agents/transfer/exposure.ts'
import { MusterClient } from '../../../src/client/client.ts'
import { ClientError } from '../../../src/client/errors.ts'
import type { CallOptions } from '../../../src/client/keys/key-options.ts'
import type { ClientOptions } from '../../../src/client/options.ts'
import { certificateAlertOf } from '../../../src/client/transport/tls-failures.ts'

/** If the client has neither a login nor a certificate, everything that it can read from the source counts as public. @throws ClientError */
export async function fetchSourceGuestAccess(
  client: MusterClient,
  options: ClientOptions,
  callOptions: CallOptions,
): Promise<GuestAccess> {
  const guestAccess = await fetchGuestAccess(client, options, callOptions)
  return options.auth === undefined && options.tls?.cert === undefined
    ? { ...guestAccess, guestRead: ALL_KEYS }
    : guestAccess
}

/** @param options The options that `client` was created with. @throws ClientError */
export async function fetchGuestAccess(
  client: MusterClient,
  options: ClientOptions,
  callOptions: CallOptions,
): Promise<GuestAccess> {
  const { status, text, endpoint } = await client.request('GET', '/v2/auth/enable', callOptions)
  // etcd before 2.1 has no users.
  const auth = status !== 404 && !/"enabled"\s*:\s*false/.test(text)
  if (await requiresCertificate(endpoint, options, callOptions)) return { auth, guestRead: [] }
  if (!auth) return guestAccessOf(auth, undefined)
  const role = await client.request('GET', '/v2/auth/roles/guest', callOptions)
  if (role.status === 404) return guestAccessOf(auth, undefined)
  return role.status === 200 ? guestAccessOf(auth, role.text) : { auth, guestRead: undefined }
}

/** Tests for required client certificates by connecting again without one. */
async function requiresCertificate(
  endpoint: string,
  { tls }: ClientOptions,
  { signal }: CallOptions,
): Promise<boolean> {
  if (tls?.cert === undefined) return false
  const { cert: _cert, key: _key, certFile: _certFile, keyFile: _keyFile, ...tlsWithoutCert } = tls
  await using anonymous = new MusterClient({ endpoints: [endpoint], tls: tlsWithoutCert, syncMs: 0 })
  try {
    await anonymous.request('GET', '/version', { signal, attemptsMax: 1 })
    return false
  } catch (error) {
    if (error instanceof ClientError && certificateAlertOf(error.cause) !== undefined) return true
    throw error
  }
}
