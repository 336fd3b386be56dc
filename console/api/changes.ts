/**
 * API calls for transactions, the history with authors, and reverts. etcd lacks these endpoints, so this module also distinguishes an
 * unsupported endpoint from a refused request.
 */

import type { PlannedChange, TxnChange, TxnCondition } from '../../src/client/keys/changes.ts'
import { type ClusterTarget, fetchJson, HttpApiError } from './http.ts'
import type { KeyEvent } from './keys.ts'

/** The maximum number of changes in one transaction. */
const CHANGES_MAX = 10_000
const UPGRADE_REQUIRED = 600

export interface HistoryResponse {
  /** Newest first. */
  readonly events: readonly KeyEvent[]
  /** Whether there is another page of older events. */
  readonly more: boolean
}

/** Whether an error indicates that the server does not have the endpoint. */
export function isUnsupported(error: unknown): boolean {
  return error instanceof HttpApiError && error.code === 0 && (error.status === 404 || error.status === 405)
}

/**
 * Applies the changes in one transaction. Returns false, with nothing written, if the server does not support transactions or this one is
 * too large. @throws ApiError
 */
export async function transact(
  cluster: ClusterTarget,
  conditions: readonly TxnCondition[],
  changes: readonly TxnChange[],
  note: string,
): Promise<boolean> {
  if (changes.length > CHANGES_MAX) return false
  try {
    await fetchJson(cluster, 'muster/v1/txn', {
      method: 'POST',
      json: { conditions, changes, note: note.slice(0, 1000).toWellFormed() },
    })
    return true
  } catch (error) {
    if (
      isUnsupported(error) ||
      (error instanceof HttpApiError && (error.code === UPGRADE_REQUIRED || error.status === 413))
    )
      return false
    throw error
  }
}

export function readHistory(
  cluster: ClusterTarget,
  key: string,
  limit: number,
  signal: AbortSignal,
): Promise<HistoryResponse> {
  return fetchJson(cluster, `muster/v1/history?${new URLSearchParams({ key, limit: `${limit}` })}`, { signal })
}

export async function planRevert(cluster: ClusterTarget, index: number): Promise<readonly PlannedChange[]> {
  const json = { index, dryRun: true }
  return (
    await fetchJson<{ readonly changes: readonly PlannedChange[] }>(cluster, 'muster/v1/revert', {
      method: 'POST',
      json,
      isDryRun: true,
    })
  ).changes
}

export async function revert(cluster: ClusterTarget, index: number): Promise<void> {
  await fetchJson(cluster, 'muster/v1/revert', { method: 'POST', json: { index } })
}
