/**
 * Activates a state that did not come from this member's log: a new cluster, a backup, etcd's data or an older format.
 *
 * The state is staged first, and one write to the log switches to it. So a crash leaves either the old state or the new one.
 */
import type { Disk, LogMetadataChanges, Staging, StoredMemberState } from '../disk.ts'
import type { BindingTableData } from '../membership/binding-table.ts'

/**
 * @param metadata Written atomically with the switch.
 * @param staging Already holds the rows that the store was rebuilt from. Without it all nodes are written.
 */
export async function saveState(
  disk: Disk,
  { raft, store }: StoredMemberState,
  metadata: LogMetadataChanges = {},
  staging?: Staging,
): Promise<void> {
  const { identity, hardState, logStart, membership, entries } = raft
  const data = store.captureCheckpoint(staging === undefined)
  const generation = await (staging ?? disk.stage(true)).finish({ ...data, membership })
  await disk.write(
    { metadata: { identity, hardState, logStart, generation, ...metadata }, entries, startsAnew: true },
    true,
  )
  data.saved()
}

/** The metadata change that records that a data directory is bound to its member id. */
export function bindingMetadata(roster: BindingTableData): LogMetadataChanges {
  return { roster, application: null, isRestored: null }
}
