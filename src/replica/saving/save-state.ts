/**
 * Activates a state that did not come from this member's log: a new cluster, a backup, etcd's data or an older data format.
 *
 * The state is first saved beside the active one (staged), and one write to the log switches to it. So a crash leaves either the old state
 * or the new one.
 */
import type { Disk, LogMetadataChanges, StagedState, StoredMemberState } from '../disk.ts'
import type { BindingTableData } from '../membership/binding-table.ts'

/**
 * @param metadata Written atomically with the switch.
 * @param staging Already holds the rows that the store was rebuilt from. Without it all nodes are written.
 */
export async function saveState(
  disk: Disk,
  { raft, store }: StoredMemberState,
  metadata: LogMetadataChanges = {},
  staging?: StagedState,
): Promise<void> {
  const { identity, hardState, logStart, membership, entries } = raft
  const data = store.captureCheckpoint(staging === undefined)
  const generation = await (staging ?? disk.stage(true)).finish({ ...data, membership })
  await disk.write(
    { metadata: { identity, hardState, logStart, generation, ...metadata }, entries, discardsEarlierEntries: true },
    true,
  )
  data.markSaved()
}

/**
 * The metadata change that records that a data directory is bound to its member id. It stores the binding table (`roster`), and clears the
 * join progress (`application`).
 */
export function bindingMetadata(bindings: BindingTableData): LogMetadataChanges {
  return { roster: bindings, application: null, isRestored: null }
}
