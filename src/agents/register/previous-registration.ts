/**
 * What an earlier agent has left of an instance.
 *
 * Owns: telling whether others are still routed to it, so that a new agent goes on from there: its own checks have said nothing yet.
 */

import type { PlacedKey } from '../../catalog/layouts/keys.ts'
import { parseRecord, type ServiceInstance } from '../../catalog/record.ts'
import type { KeyStore, StoredKey } from './ports.ts'

/** Whether its address stands at one of these keys, the ones that it has when it is healthy. @throws ClientError; the signal's reason. */
export async function wasHealthyBefore(
  store: KeyStore,
  { name, id, host, port }: ServiceInstance,
  keys: readonly PlacedKey[],
  signal: AbortSignal,
): Promise<boolean> {
  for (const { path, value, kind, identifiesOwner: tells } of keys) {
    // Beside an address the record tells whose it is, and stays when the address goes.
    const hasAddressApart =
      tells === true && keys.some((other) => other.kind === 'own' && other.identifiesOwner !== true)
    if (kind !== 'own' || hasAddressApart) continue
    const found = await store.read(path, signal)
    const record = found === undefined ? undefined : parseRecord(name, id, found.value)
    if (found?.value === value || (record?.host === host && record.port === port)) return true
  }
  return false
}

/** Whether what stands at one of its keys is the address of this instance. A record of an earlier agent has another date. */
export function isLeftBehind({ value }: PlacedKey, found: StoredKey): boolean {
  const [ours, theirs] = [value, found.value].map((text) => parseRecord('', '', text))
  return found.value === value || (ours !== undefined && ours.host === theirs?.host && ours.port === theirs.port)
}

/** False while a sidecar's instance is critical only because its check has not looked yet. It may well be healthy. */
export function isJudged({ status, reason, agent }: ServiceInstance): boolean {
  return status !== 'critical' || reason !== undefined || agent !== ''
}
