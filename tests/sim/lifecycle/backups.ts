/** Takes backups of simulated disks, and restores data directories from them as `muster snapshot restore` does. */
import { restoredState } from '../../../src/disk/backup/restore.ts'
import { saveState } from '../../../src/replica/saving/save-state.ts'
import type { InitialMember } from '../../../src/replica/start/bootstrap.ts'
import { encodeSnapshot, receiveSnapshot } from '../../../src/store/saving/snapshot.ts'
import { StateMachine } from '../../../src/store/state-machine.ts'
import { MemoryFiles } from '../../support/memory-files.ts'
import { keysIn } from '../checkers/surviving-copy.ts'
import type { Machine } from './machine.ts'

export interface Backup {
  readonly chunks: readonly Buffer[]
  readonly digest: string
}

/** Of the last checkpoint. It is read from a copy, since a process may be running on the disk. */
export async function takeBackup(machine: Machine, digest: string): Promise<Backup> {
  const disk = await new MemoryFiles().copyFrom(machine.disk.files).open()
  const store = (await disk.load())?.store ?? new StateMachine()
  return { chunks: await Array.fromAsync(encodeSnapshot(store.captureImage(), disk, async () => {})), digest }
}

/** Replaces the disk of `machine`. Returns the keys of the backup. */
export async function restoreBackup(
  machine: Machine,
  backup: Backup,
  members: readonly InitialMember[],
  indexAhead = 1000,
): Promise<readonly string[]> {
  machine.lose('disk')
  const disk = await machine.disk.offline()
  await disk.load()
  const staging = disk.stage(false)
  const store = await receiveSnapshot(streamOf(backup.chunks), staging)
  const options = { members, name: machine.name, token: 'sim', indexAhead }
  const raft = restoredState({ store, header: { clockMs: 0 }, fileDigest: backup.digest }, options)
  await saveState(disk, { raft, store }, { isRestored: true }, staging)
  await disk.close()
  return keysIn(store)
}

async function* streamOf(chunks: readonly Buffer[]): AsyncGenerator<Buffer> {
  yield* chunks
}
