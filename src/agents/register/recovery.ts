/**
 * Restores the expired keys of many instances with one transaction.
 *
 * After an outage a whole fleet does this at once, so it has to cost about as much as a renewal. It only creates missing keys, so it never
 * overwrites a successor. Each registration handles any other case itself.
 */
import type { PlacedKey } from '../../catalog/layouts/keys.ts'
import { ClientError, isStoreFull } from '../../client/errors.ts'
import type { KeyStore } from './ports.ts'

/** Characters of paths and values in one transaction: about 400 instances. The size is limited because a member applies it in one step. */
const CHARS_MAX = 128 * 1024

export interface Recoverable {
  /** All keys of the registration, in write order. Undefined while it is changing them, or has failed to. */
  readonly settledKeys: readonly PlacedKey[] | undefined
  recovered(): void
  /** Makes the registration refresh its own keys: now, and for as long as the heartbeat is not shared. */
  refreshAlone(): void
}

/**
 * @param lost The expired paths of each registration.
 * @throws ClientError while the store is unreachable. The next renewal then shows whether the keys were written.
 */
export async function recover(
  store: KeyStore,
  lost: Map<Recoverable, readonly string[]>,
  ttl: number,
  signal: AbortSignal,
): Promise<void> {
  while (lost.size > 0) {
    const batch = nextBatch(lost)
    const keys = [...batch.values()].flat()
    const obstacles = new Set(keys.length === 0 ? [] : await tryCreateAll(store, keys, ttl, signal))
    for (const [registration, own] of batch) {
      if (own.length === 0 || own.some((key) => obstacles.has(key))) registration.refreshAlone()
      else if (obstacles.size === 0) registration.recovered()
      else continue
      lost.delete(registration)
    }
  }
}

function nextBatch(lost: ReadonlyMap<Recoverable, readonly string[]>): ReadonlyMap<Recoverable, readonly PlacedKey[]> {
  const batch = new Map<Recoverable, readonly PlacedKey[]>()
  let chars = 0
  for (const [registration, paths] of lost) {
    const isLost = ({ path, kind }: PlacedKey): boolean =>
      paths.some((gone) => (kind === 'inside' ? path.startsWith(`${gone}/`) : path === gone))
    const keys = registration.settledKeys?.filter(isLost) ?? []
    batch.set(registration, keys)
    for (const { path, value } of keys) chars += path.length + value.length
    if (chars >= CHARS_MAX) break
  }
  return batch
}

/** Writes all keys and returns an empty list, or writes none and returns the keys that prevented it. */
async function tryCreateAll(
  store: KeyStore,
  keys: readonly PlacedKey[],
  ttl: number,
  signal: AbortSignal,
): Promise<readonly PlacedKey[]> {
  if (store.createAll === undefined) return keys
  try {
    const taken = await store.createAll(keys, ttl, signal)
    return taken === undefined ? [] : [taken]
  } catch (error) {
    if (error instanceof ClientError && (!error.retriable || isStoreFull(error))) return keys
    throw error
  }
}
