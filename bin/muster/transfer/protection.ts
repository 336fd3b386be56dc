/**
 * Finds out which keys of a source or target can be read without logging in. Users and roles are not copied, so a transfer could otherwise
 * expose protected keys.
 */
import { ALL_KEYS, type GuestRead } from '../../../src/agents/transfer/exposure.ts'
import { MusterClient } from '../../../src/client/client.ts'
import { ClientError } from '../../../src/client/errors.ts'
import type { CallOptions } from '../../../src/client/keys/key-options.ts'
import type { ClientOptions } from '../../../src/client/options.ts'
import { certificateAlertOf } from '../../../src/client/transport/tls-failures.ts'

export interface Protection {
  /** Whether authentication is enabled. */
  readonly auth: boolean
  readonly guestRead: GuestRead
}

/** @param guestRole The JSON of the guest role, as the API and the stores have it. Undefined if there is no such role. */
export function protectionOf(auth: boolean, guestRole: string | undefined): Protection {
  if (!auth) return { auth, guestRead: ALL_KEYS }
  const role: { permissions?: { kv?: { read?: readonly string[] | null } } } = JSON.parse(guestRole ?? '{}')
  return { auth, guestRead: role.permissions?.kv?.read ?? [] }
}

/** If the client has neither a login nor a certificate, everything that it can read from the source counts as public. @throws ClientError */
export async function sourceProtection(
  client: MusterClient,
  options: ClientOptions,
  call: CallOptions,
): Promise<Protection> {
  const protection = await liveProtection(client, options, call)
  return options.auth === undefined && options.tls?.cert === undefined
    ? { ...protection, guestRead: ALL_KEYS }
    : protection
}

/** @param options The options that `client` was created with. @throws ClientError */
export async function liveProtection(
  client: MusterClient,
  options: ClientOptions,
  call: CallOptions,
): Promise<Protection> {
  const { status, text, endpoint } = await client.request('GET', '/v2/auth/enable', call)
  // etcd before 2.1 has no users.
  const auth = status !== 404 && !/"enabled"\s*:\s*false/.test(text)
  if (await requiresCertificate(endpoint, options, call)) return { auth, guestRead: [] }
  if (!auth) return protectionOf(auth, undefined)
  const role = await client.request('GET', '/v2/auth/roles/guest', call)
  if (role.status === 404) return protectionOf(auth, undefined)
  return role.status === 200 ? protectionOf(auth, role.text) : { auth, guestRead: undefined }
}

/** Tests for required client certificates by connecting again without one. */
async function requiresCertificate(
  endpoint: string,
  { tls }: ClientOptions,
  { signal }: CallOptions,
): Promise<boolean> {
  if (tls?.cert === undefined) return false
  const { cert: _cert, key: _key, certFile: _certFile, keyFile: _keyFile, ...trust } = tls
  await using anonymous = new MusterClient({ endpoints: [endpoint], tls: trust, syncMs: 0 })
  try {
    await anonymous.request('GET', '/version', { signal, attemptsMax: 1 })
    return false
  } catch (error) {
    if (error instanceof ClientError && certificateAlertOf(error.cause) !== undefined) return true
    throw error
  }
}
