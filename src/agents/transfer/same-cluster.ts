/**
 * Uses a probe key to check whether two addresses lead to the same cluster.
 *
 * Equal cluster ids prove nothing. They are derived from names, peer URLs and the token, and a replacement cluster is often started with
 * the same ones.
 */
import { randomUUID } from 'node:crypto'
import { ErrorCode } from '../../api.ts'
import type { MusterClient } from '../../client/client.ts'
import { ApiError, ClientError } from '../../client/errors.ts'

/** The probe key expires if deleting it fails. */
const PROBE_TTL_S = 60

/**
 * Whether a key that is written at the target appears at the source.
 *
 * @param skipsSourceQuorum The source may have lost its majority. It then counts as another cluster, since the target has a majority.
 * @throws ClientError; the signal's reason.
 */
export async function isSameCluster(
  source: MusterClient,
  target: MusterClient,
  skipsSourceQuorum: boolean,
  signal: AbortSignal,
): Promise<boolean> {
  const path = `/_muster_probe_${randomUUID()}`
  await target.set(path, 'is this the same cluster?', { ttl: PROBE_TTL_S, signal })
  try {
    await source.get(path, { quorum: true, signal })
    return true
  } catch (error) {
    if (error instanceof ApiError && error.code === ErrorCode.keyNotFound) return false
    if (skipsSourceQuorum && error instanceof ClientError && error.retriable) return false
    throw error
  } finally {
    await target.delete(path, { signal }).catch(() => undefined)
  }
}
