/**
 * A state that did not come from this disk's log becomes the one that counts: a new cluster, a backup, etcd's data, an older format.
 *
 * Owns: the order. The state is staged first, and one write to the log switches to it. So a crash leaves the old state or the new one.
 */
import type { Disk, FactChanges, MemberState, Staging } from '../disk.ts'
import type { RosterData } from '../membership/roster.ts'

/**
 * @param facts go with the switch.
 * @param staging has the rows that the store was rebuilt from. Without it all nodes are written.
 */
export async function saveState(
  disk: Disk,
  { raft, store }: MemberState,
  facts: FactChanges = {},
  staging?: Staging,
): Promise<void> {
  const { identity, hardState, logStart, membership, entries } = raft
  const cut = store.captureCheckpoint(staging === undefined)
  const generation = await (staging ?? disk.stage(true)).finish({ ...cut, membership })
  await disk.write({ facts: { identity, hardState, logStart, generation, ...facts }, entries, startsAnew: true }, true)
  cut.saved()
}

/** What gives a disk its seat. */
export function seatFacts(roster: RosterData): FactChanges {
  return { roster, application: null, isRestored: null }
}
