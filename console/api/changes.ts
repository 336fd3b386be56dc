/**
 * Transactions, the history with its authors, and taking a change back. etcd lacks these.
 *
 * Owns: their shapes, and telling a server that lacks them from one that refuses.
 */
import { ApiError, askJson, type Cluster } from './http.ts'
import type { KeyEvent } from './keys.ts'

/** Of one transaction. */
export const CHANGES_MAX = 10_000
const UPGRADE_REQUIRED = 600

export interface Condition {
  readonly key: string
  readonly prevExist?: boolean
  readonly prevIndex?: number
  readonly unchangedSince?: number
}

export interface Change {
  readonly action: 'set' | 'delete'
  readonly key: string
  readonly value?: string | undefined
  readonly dir?: boolean
  readonly recursive?: boolean
  readonly ttl?: number | undefined
  readonly prevExist?: boolean
  readonly prevIndex?: number
}

/** What taking a change back would do to a key. */
export interface Planned extends Pick<Change, 'action' | 'key' | 'value' | 'dir'> {
  readonly prevValue?: string
}

export interface HistoryPage {
  /** Newest first. */
  readonly events: readonly KeyEvent[]
  readonly more: boolean
}

/** Whether an error says that the server has none of this. */
export function isUnknownHere(error: unknown): boolean {
  return error instanceof ApiError && error.code === 0 && (error.status === 404 || error.status === 405)
}

/** False: it cannot be one transaction here, and nothing was written. @throws ApiError */
export async function transact(
  cluster: Cluster,
  conditions: readonly Condition[],
  changes: readonly Change[],
  note: string,
): Promise<boolean> {
  if (changes.length > CHANGES_MAX) return false
  try {
    await askJson(cluster, 'muster/v1/txn', {
      method: 'POST',
      json: { conditions, changes, note: note.slice(0, 1000).toWellFormed() },
    })
    return true
  } catch (error) {
    if (
      isUnknownHere(error) ||
      (error instanceof ApiError && (error.code === UPGRADE_REQUIRED || error.status === 413))
    )
      return false
    throw error
  }
}

export function readHistory(cluster: Cluster, key: string, limit: number, signal: AbortSignal): Promise<HistoryPage> {
  return askJson(cluster, `muster/v1/history?${new URLSearchParams({ key, limit: `${limit}` })}`, { signal })
}

export async function planRevert(cluster: Cluster, index: number): Promise<readonly Planned[]> {
  const json = { index, dryRun: true }
  return (
    await askJson<{ readonly changes: readonly Planned[] }>(cluster, 'muster/v1/revert', {
      method: 'POST',
      json,
      isDryRun: true,
    })
  ).changes
}

export async function revert(cluster: Cluster, index: number): Promise<void> {
  await askJson(cluster, 'muster/v1/revert', { method: 'POST', json: { index } })
}
