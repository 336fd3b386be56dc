/**
 * What a cluster knows of its last snapshot: a hidden key, written once the file is complete and in its place.
 *
 * Owns: where it stands and what it says. So every member can tell, also after a restart, and whichever member was asked. It names the
 * cluster: in one that was restored or copied nobody has saved anything yet.
 */

/** Hidden, so that no listing shows it and no watcher of a directory hears of it. */
export const NOTE_KEY = '/_muster_snapshot'

export interface SnapshotNote {
  readonly clusterId: string
  /** ISO 8601. */
  readonly takenAt: string
  readonly index: number
}

/** When the last snapshot of this cluster was taken, milliseconds since 1970. 0: never, as far as is known. */
export function lastSnapshotMs(text: string | undefined, clusterId: string): number {
  if (text === undefined) return 0
  try {
    const note = JSON.parse(text) as Partial<SnapshotNote> | null
    return note?.clusterId === clusterId ? Date.parse(String(note.takenAt)) || 0 : 0
  } catch {
    // Anybody who may write there can write anything.
    return 0
  }
}
