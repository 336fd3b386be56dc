/** Tests creating a single-member cluster from the data of a member whose cluster is lost. */
import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { EntryKind } from '../../../src/raft/types.ts'
import type { StoredRaftState } from '../../../src/replica/disk.ts'
import { encodeMemberChange } from '../../../src/replica/membership/member-entry.ts'
import { saveState } from '../../../src/replica/saving/save-state.ts'
import { bootstrapState } from '../../../src/replica/start/bootstrap.ts'
import { toSingleMemberCluster } from '../../../src/replica/start/force-new-cluster.ts'
import { MemoryFiles } from '../../support/memory-files.ts'
import { makeEntry, setCommand } from '../builders.ts'

const MEMBERS = ['a', 'b', 'c'].map((name, i) => ({ name, peerUrls: [`http://127.0.0.1:${2380 + i}`] }))
const URLS = ['http://10.0.0.9:2380']

function deadMember() {
  const { raft, store } = bootstrapState(MEMBERS, 'a', 'test', {})
  const [other] = raft.membership.voters.filter((id) => id !== raft.identity.memberId)
  const data = encodeMemberChange({ kind: 'promote', id: other ?? raft.identity.memberId })
  const entries = [
    makeEntry(2, 1, {}, setCommand('/committed')),
    makeEntry(3, 1, {}, setCommand('/only-in-the-log')),
    makeEntry(4, 1, { kind: EntryKind.membership, data, checksum: crc32(data) }),
  ]
  const dead: StoredRaftState = { ...raft, hardState: { term: 3, vote: undefined, commitIndex: 2 }, entries }
  return { dead, store }
}

test('keeps all keys and indexes, including uncommitted log entries, and removes all other members', () => {
  const { dead, store } = deadMember()
  const before = store.storeIndex
  const raft = toSingleMemberCluster(dead, store, URLS, 1)
  expect(store.tree.find('/committed')?.modifiedIndex).toBe(before + 1)
  expect(store.tree.find('/only-in-the-log')?.modifiedIndex).toBe(before + 2)
  expect(store.members.list()).toEqual([{ id: dead.identity.memberId, name: '', peerURLs: URLS, clientURLs: [] }])
  for (const id of dead.membership.voters) {
    expect(store.members.isRemoved(id)).toBe(id !== dead.identity.memberId)
  }
  expect(raft.membership).toEqual({ voters: [dead.identity.memberId], learners: [] })
  expect(raft.logStart).toMatchObject({ index: store.appliedIndex, term: 1 })
  expect(raft.hardState).toEqual({ term: 3, vote: undefined, commitIndex: store.appliedIndex })
  expect(raft.entries).toEqual([])
})

test("gets a cluster id that differs from the old cluster's and from an earlier forced cluster's", () => {
  const ids = [1, 2].map((wallMs) => {
    const { dead, store } = deadMember()
    return { old: dead.identity.clusterId, now: toSingleMemberCluster(dead, store, URLS, wallMs).identity.clusterId }
  })
  expect(new Set([ids[0]?.old, ids[0]?.now, ids[1]?.now]).size).toBe(3)
})

test('is persisted without any entry of the old log', async () => {
  const { dead, store } = deadMember()
  const files = new MemoryFiles()
  const disk = await files.open()
  await disk.load()
  await saveState(disk, { raft: dead, store })
  const raft = toSingleMemberCluster(dead, store, URLS, 1)
  await saveState(disk, { raft, store })
  await disk.close()
  const found = await (await files.open()).load()
  expect([found?.raft, found?.store.digest()]).toEqual([raft, store.digest()])
})
