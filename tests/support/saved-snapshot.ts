/** Builds the bytes of a snapshot file from a store that a test has filled. */
import { type SnapshotHeader, writeSnapshot } from '../../src/disk/backup/format.ts'
import { encodeSnapshot } from '../../src/store/saving/snapshot.ts'
import { StoreRig } from './store-rig.ts'

/** @param head what differs from what the store says. */
export async function savedSnapshot(
  fill: (rig: StoreRig) => void,
  head: Partial<SnapshotHeader> = {},
): Promise<{ readonly rig: StoreRig; readonly bytes: Buffer }> {
  const rig = new StoreRig()
  fill(rig)
  const { stateMeta } = rig.store
  // No cut was taken, so all events are in memory.
  const chunks = encodeSnapshot(rig.store.captureImage(), { read: async () => [] }, async () => {})
  const pieces: Buffer[] = []
  const said = {
    ...{ takenAt: '2026-11-21T17:25:00.000Z', version: '0.0.0', clusterId: 'c1', member: 'm1' },
    ...{ index: stateMeta.storeIndex, clockMs: stateMeta.stampMs, ...head },
  }
  for await (const piece of writeSnapshot(said, chunks)) pieces.push(piece)
  return { rig, bytes: Buffer.concat(pieces) }
}
