/**
 * Restores the expired keys of many instances with one transaction.
 *
 * After an outage all agents do this at once, so it has to cost about as much as a renewal. It only creates missing keys, so it never
 * overwrites a later registration with the same id. Each registration handles any other case itself.
 */
import type { RegistrationKey } from '../../catalog/layouts/keys.ts'
import { ClientError, isStoreFull } from '../../client/errors.ts'
import type { KeyStore } from './ports.ts'

/** Characters of paths and values in one transaction: about 400 instances. The size is limited because a member applies it in one step. */
const CHARS_MAX = 128 * 1024

export interface Recoverable {
  /** All keys of the registration, in write order. Undefined while it is changing them, or has failed to. */
  readonly stableKeys: readonly RegistrationKey[] | undefined
  onRecovered(): void
  /** Makes the registration refresh its keys one by one: now, and for as long as the heartbeat does not use bulk renewal. */
  refreshOwnKeys(): void
}

/**
 * @param expired The expired paths of each registration.
 * @throws ClientError while the store is unreachable. The next renewal then shows whether the keys were written.
 */
export async function restoreExpiredKeys(
  store: KeyStore,
  expired: Map<Recoverable, readonly string[]>,
  ttl: number,
  signal: AbortSignal,
): Promise<void> {
  while (expired.size > 0) {
    const batch = nextBatch(expired)
    const keys = [...batch.values()].flat()
    const blockingKeys = new Set(keys.length === 0 ? [] : await tryCreateAll(store, keys, ttl, signal))
    for (const [registration, ownKeys] of batch) {
      if (ownKeys.length === 0 || ownKeys.some((key) => blockingKeys.has(key))) registration.refreshOwnKeys()
      else if (blockingKeys.size === 0) registration.onRecovered()
      else continue
      expired.delete(registration)
    }
  }
}

function nextBatch(
  expired: ReadonlyMap<Recoverable, readonly string[]>,
): ReadonlyMap<Recoverable, readonly RegistrationKey[]> {
  const batch = new Map<Recoverable, readonly RegistrationKey[]>()
  let chars = 0
  for (const [registration, paths] of expired) {
    const isExpired = ({ path, kind }: RegistrationKey): boolean =>
      paths.some((expiredPath) => (kind === 'inDirectory' ? path.startsWith(`${expiredPath}/`) : path === expiredPath))
    const keys = registration.stableKeys?.filter(isExpired) ?? []
    batch.set(registration, keys)
    for (const { path, value } of keys) chars += path.length + value.length
    if (chars >= CHARS_MAX) break
  }
  return batch
}

/** Writes all keys and returns an empty list, or writes none and returns the keys that prevented it. */
async function tryCreateAll(
  store: KeyStore,
  keys: readonly RegistrationKey[],
  ttl: number,
  signal: AbortSignal,
): Promise<readonly RegistrationKey[]> {
  if (store.createAll === undefined) return keys
  try {
    const conflictingKey = await store.createAll(keys, ttl, signal)
    return conflictingKey === undefined ? [] : [conflictingKey]
  } catch (error) {
    if (error instanceof ClientError && (!error.retriable || isStoreFull(error))) return keys
    throw error
  }
}
