/**
 * The hidden key that records a cluster's last snapshot. It is written once the snapshot file is complete and has its final name.
 *
 * So every member can report the time, even after a restart and whichever member served the snapshot. The record includes the cluster id,
 * because a restored or copied cluster has no snapshot of its own yet.
 */

/** Hidden, so that it appears in no listing and triggers no directory watch. */
export const LAST_SNAPSHOT_KEY = '/_muster_snapshot'

export interface LastSnapshotRecord {
  readonly clusterId: string
  /** ISO 8601. */
  readonly takenAt: string
  readonly index: number
}

/** When this cluster's last snapshot was taken, in milliseconds since 1970, or 0 if none is recorded. */
export function lastSnapshotMs(text: string | undefined, clusterId: string): number {
  if (text === undefined) return 0
  try {
    const record = JSON.parse(text) as Partial<LastSnapshotRecord> | null
    return record?.clusterId === clusterId ? Date.parse(String(record.takenAt)) || 0 : 0
  } catch {
    // Any client with write access to the key can store an arbitrary value.
    return 0
  }
}
