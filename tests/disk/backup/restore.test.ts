/** Tests restoring a data directory from a snapshot. All members get the same state, and existing data is never overwritten. */

import { mkdir, readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { type RestoreOptions, restore } from '../../../src/disk/backup/restore.ts'
import { Database } from '../../../src/disk/database.ts'
import type { StoredMemberState } from '../../../src/replica/disk.ts'
import { initialMemberId } from '../../../src/replica/start/bootstrap.ts'
import { LEVEL_MAX } from '../../../src/store/commands/feature-level.ts'
import { savedSnapshot } from '../../support/saved-snapshot.ts'
import { scratchDir } from '../../support/scratch.ts'
import { command, type StoreRig, ttl } from '../../support/store-rig.ts'

const MEMBERS = ['m1', 'm2', 'm3'].map((name) => ({ name, peerUrls: [`http://${name}:2380`] }))

async function options(fill: (rig: StoreRig) => void, clockMs?: number): Promise<RestoreOptions> {
  const folder = await scratchDir()
  const file = join(folder, 'x.snap')
  const { bytes } = await savedSnapshot(fill, clockMs === undefined ? {} : { clockMs })
  await writeFile(file, bytes)
  const dataDir = join(folder, 'data')
  return { file, dataDir, members: MEMBERS, name: 'm1', token: 't', indexAhead: 1000 }
}

/** What a member finds when it starts there. */
async function started(dataDir: string): Promise<StoredMemberState> {
  const disk = await Database.open(dataDir)
  try {
    const state = await disk.load()
    if (state === undefined) throw new Error('there is no state')
    return state
  } finally {
    await disk.close()
  }
}

test('restores the same state on all members, with new member ids and a new cluster id', async () => {
  // As a cluster with the same names, addresses and token has it.
  const old = initialMemberId(['http://m1:2380'], 't')
  const given = await options((rig) => {
    rig.do({ kind: 'putMember', id: old, name: 'old', peerUrls: ['http://m1:2380'], clientUrls: [] })
    rig.do(command.set('/a', 'one'))
  })
  const found = []
  for (const { name } of MEMBERS) {
    const dataDir = `${given.dataDir}-${name}`
    await restore({ ...given, name, dataDir })
    expect(await readdir(dataDir)).toEqual(['db'])
    found.push(await started(dataDir))
  }
  const [first] = found
  const ids = found.map(({ raft }) => raft.identity.memberId)
  expect(new Set(ids).size).toBe(3)
  expect(first?.store.members.list().map(({ id }) => id)).toEqual([...ids].sort())
  expect(first?.store.members.isRemoved(old)).toBe(true)
  for (const { raft, store } of found) {
    expect(store.digest()).toBe(first?.store.digest())
    expect({ ...raft, identity: raft.identity.clusterId }).toEqual({
      ...first?.raft,
      identity: first?.raft.identity.clusterId,
    })
    expect([...raft.membership.voters].sort()).toEqual([...ids].sort())
  }

  // Another token, or another file, makes another cluster.
  const other = await restore({ ...given, token: 'u', dataDir: `${given.dataDir}-other` })
  expect(other.clusterId).not.toBe(first?.raft.identity.clusterId)
})

test("keeps each key's indexes and remaining TTL, and moves the store index ahead", async () => {
  // Taken 4 s after the last entry, which a quiet cluster may have had long ago.
  const given = await options((rig) => rig.do(command.set('/a', 'one', { ttl: ttl(10_000) })), 4_000)
  await restore(given)
  const { store } = await started(given.dataDir)
  const node = store.tree.find('/a')
  expect(node).toMatchObject({ value: 'one', createdIndex: 1, modifiedIndex: 1 })
  expect(store.storeIndex).toBe(1 + MEMBERS.length + 1000)
  expect(store.history.clearedTo).toBe(store.storeIndex)
  expect((node?.deadlineMs ?? 0) - store.clockMs).toBe(6_000)

  await restore({ ...given, dataDir: `${given.dataDir}2`, indexAhead: 0 })
  const kept = (await started(`${given.dataDir}2`)).store
  expect([kept.storeIndex, kept.history.length]).toEqual([1 + MEMBERS.length, 1])
})

test('refuses to restore over existing data, and leaves only its empty folder after a damaged snapshot', async () => {
  const given = await options((rig) => rig.do(command.set('/a', 'one')))
  await mkdir(join(given.dataDir, 'lost+found'), { recursive: true })
  await restore(given)
  await expect(restore(given)).rejects.toMatchObject({ code: 'MUSTER_RESTORE_OVER_DATA' })
  const foreign = `${given.dataDir}-foreign`
  await mkdir(foreign)
  await writeFile(join(foreign, 'notes.txt'), 'mine')
  await expect(restore({ ...given, dataDir: foreign })).rejects.toMatchObject({ code: 'MUSTER_RESTORE_OVER_DATA' })
  expect(await readdir(foreign)).toEqual(['notes.txt'])

  const dataDir = `${given.dataDir}-damaged`
  await writeFile(given.file, 'muster snapshot 1\n')
  await expect(restore({ ...given, dataDir })).rejects.toMatchObject({ code: 'MUSTER_BACKUP_DAMAGED' })
  expect(await readdir(dataDir, { recursive: true })).toEqual(['restoring'])
})

test('an interrupted restore prevents a member from starting, and can be run again', async () => {
  const given = await options((rig) => rig.do(command.set('/a', 'one')))
  const half = await Database.open(join(given.dataDir, 'restoring'))
  await expect(restore(given)).rejects.toMatchObject({ code: 'MUSTER_DATA_DIR_LOCKED' })
  await half.close()
  await expect(Database.open(given.dataDir)).rejects.toMatchObject({ code: 'MUSTER_DATA_DIR_FOREIGN' })
  await restore(given)
  expect((await started(given.dataDir)).store.tree.find('/a')?.value).toBe('one')
})

test('refuses a snapshot with a newer feature level, and leaves only its empty folder', async () => {
  const given = await options((rig) => rig.do({ kind: 'raiseLevel', to: LEVEL_MAX + 1 }))
  await expect(restore(given)).rejects.toMatchObject({ code: 'MUSTER_BACKUP_NEWER' })
  expect(await readdir(given.dataDir, { recursive: true })).toEqual(['restoring'])
})
