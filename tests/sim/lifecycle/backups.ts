/** Backups of simulated disks, and data directories made of them as `muster snapshot restore` makes them. */
import { restoredState } from '../../../src/disk/backup/restore.ts'
import { restoreStore } from '../../../src/disk/load-store.ts'
import type { InitialMember } from '../../../src/replica/bootstrap.ts'
import { initialRows, restoredRow } from '../../../src/replica/raft-rows.ts'
import { type Row, Section } from '../../../src/store/rows.ts'
import { keysIn } from '../checkers/surviving-copy.ts'
import type { Machine } from './machine.ts'

export interface Backup {
  readonly rows: readonly Row[]
  readonly digest: string
}

export async function takeBackup(machine: Machine, digest: string): Promise<Backup> {
  const view = machine.offline().view()
  const entries = await view.entries(Buffer.from([0]), Buffer.from([0xff]), { limit: 1_000_000 })
  await view.close()
  const rows = entries
    .filter(([key]) => key[0] !== Section.raft)
    .map(([key, value]): Row => ({ type: 'put', key, value }))
  return { rows, digest }
}

/** Replaces the disk of `machine`. Returns the keys of the backup. */
export async function restoreBackup(
  machine: Machine,
  backup: Backup,
  members: readonly InitialMember[],
): Promise<readonly string[]> {
  machine.lose('disk')
  machine.disk.writeNow(backup.rows)
  const { stateMachine: store } = await restoreStore(machine.offline(), {})
  const options = { members, name: machine.name, token: 'sim', indexAhead: 1000 }
  const raft = restoredState({ store, head: { clockMs: 0 }, fileDigest: backup.digest }, options)
  machine.disk.writeNow([...store.drainRows(), ...initialRows(raft), restoredRow(raft)])
  return keysIn(store)
}
