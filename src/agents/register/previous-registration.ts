/**
 * Inspects the keys that a previous agent left for an instance.
 *
 * A new agent has no check results yet, so it starts from whether the instance is still listed as healthy.
 */

import type { RegistrationKey } from '../../catalog/layouts/keys.ts'
import { parseRecord, type ServiceInstance } from '../../catalog/record.ts'
import type { KeyStore, StoredKey } from './ports.ts'

/**
 * Whether the store has the instance's address at one of `keys`, the keys of a healthy instance. @throws ClientError; the signal's reason.
 */
export async function wasHealthyBefore(
  store: KeyStore,
  { name, id, host, port }: ServiceInstance,
  keys: readonly RegistrationKey[],
  signal: AbortSignal,
): Promise<boolean> {
  for (const { path, value, kind, identifiesOwner } of keys) {
    // Skip the record if the address has its own key, because the record stays when the address is removed.
    const hasSeparateAddressKey =
      identifiesOwner === true && keys.some((other) => other.kind === 'instance' && other.identifiesOwner !== true)
    if (kind !== 'instance' || hasSeparateAddressKey) continue
    const found = await store.read(path, signal)
    const record = found === undefined ? undefined : parseRecord(name, id, found.value)
    if (found?.value === value || (record?.host === host && record.port === port)) return true
  }
  return false
}

/** Whether a stored value has this instance's address. Records are compared by address, since an earlier agent's has another timestamp. */
export function hasSameAddress({ value }: RegistrationKey, found: StoredKey): boolean {
  const [ours, theirs] = [value, found.value].map((text) => parseRecord('', '', text))
  return found.value === value || (ours !== undefined && ours.host === theirs?.host && ours.port === theirs.port)
}

/**
 * False while an instance is critical only because its first check has not run yet, so that it may well be healthy. Always true for a
 * registrator's instances.
 */
export function hasKnownHealth({ status, reason, agent }: ServiceInstance): boolean {
  return status !== 'critical' || reason !== undefined || agent !== ''
}
