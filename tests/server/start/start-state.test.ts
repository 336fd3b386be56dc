/**
 * Tests the state that a member starts from: its own data, a new cluster, or the data of a lost cluster. Also tests the states that it
 * refuses.
 */
import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { type Entry, EntryKind, type MemberId, type Membership } from '../../../src/raft/types.ts'
import type { StoredMemberState } from '../../../src/replica/disk.ts'
import { encodeMemberChange } from '../../../src/replica/membership/member-entry.ts'
import { saveState } from '../../../src/replica/saving/save-state.ts'
import { bootstrapState } from '../../../src/replica/start/bootstrap.ts'
import { joiningState } from '../../../src/replica/start/joining.ts'
import type { Config } from '../../../src/server/config/config.ts'
import { loadConfig } from '../../../src/server/config/load.ts'
import { resolveStartState } from '../../../src/server/start/start-state.ts'
import { makeEntry } from '../../replica/builders.ts'
import { MemoryFiles } from '../../support/memory-files.ts'

const URL_A = 'http://127.0.0.1:1'
const FORCE = '--force-new-cluster'

function configOf(...more: string[]): Config {
  const peer = ['--listen-peer-urls', URL_A, '--initial-advertise-peer-urls', URL_A, '--initial-cluster', `a=${URL_A}`]
  const loaded = loadConfig(['--name', 'a', ...peer, ...more], {})
  if (!('config' in loaded)) throw new Error(`not a config: ${JSON.stringify(loaded)}`)
  return loaded.config
}

async function start(files: MemoryFiles, ...more: string[]) {
  const warned: string[] = []
  const nothing = (): void => {}
  const warn = (_: object, message: string): number => warned.push(message)
  const log = { debug: nothing, info: nothing, warn, error: nothing }
  const disk = await files.open()
  try {
    const parts = { config: configOf(...more), log, tls: undefined }
    return { warned, ...(await resolveStartState(disk, await disk.load(), {}, parts)) }
  } finally {
    await disk.close()
  }
}

interface Past {
  readonly isRemoved?: boolean
  readonly membership?: (self: MemberId, other: MemberId) => Membership
  /** What the log holds beyond what was applied. */
  readonly unapplied?: (other: MemberId) => Entry
}

/** A disk as a member leaves it that was in a cluster of two. */
async function diskAfter({ isRemoved = false, membership, unapplied }: Past): Promise<MemoryFiles> {
  const names = ['a', 'b'].map((name, i) => ({ name, peerUrls: [`http://127.0.0.1:${i + 1}`] }))
  const { raft, store } = bootstrapState(names, 'a', 'test', {})
  const self = raft.identity.memberId
  const other = raft.membership.voters.find((id) => id !== self) as MemberId
  if (isRemoved) store.apply({ index: 2, term: 1, stampMs: 0 }, { kind: 'removeMember', id: self })
  const logStart = { ...raft.logStart, index: store.appliedIndex, term: store.appliedTerm }
  const hardState = { term: 1, vote: undefined, commitIndex: store.appliedIndex }
  const applied = membership?.(self, other) ?? raft.membership
  const entries = unapplied === undefined ? [] : [unapplied(other)]
  return diskOf({ raft: { ...raft, hardState, logStart, membership: applied, entries }, store })
}

async function diskOf(state: StoredMemberState): Promise<MemoryFiles> {
  const files = new MemoryFiles()
  const disk = await files.open()
  await disk.load()
  await saveState(disk, state)
  await disk.close()
  return files
}

const alone = (self: MemberId): Membership => ({ voters: [self], learners: [] })

test('an empty data directory bootstraps a cluster, and a restart loads the same cluster', async () => {
  const disk = new MemoryFiles()
  const first = await start(disk)
  const again = await start(disk)
  expect(again.raft.identity).toEqual(first.raft.identity)
  expect(again.store.members.list()).toEqual(first.store.members.list())
})

test('a removed member can start while it is still a learner, but not after it has left the Raft membership', async () => {
  const needed = await diskAfter({ isRemoved: true, membership: (self, b) => ({ voters: [b], learners: [self] }) })
  const { raft } = await start(needed)
  expect(raft.membership.learners).toEqual([raft.identity.memberId])
  const letGo = await diskAfter({ isRemoved: true, membership: (_, b) => ({ voters: [b], learners: [] }) })
  const refused = { code: 'MUSTER_MEMBER_REMOVED' }
  await expect(start(letGo)).rejects.toMatchObject(refused)
  await expect(start(needed, FORCE)).rejects.toMatchObject(refused)
})

test('--force-new-cluster creates a single-member cluster, and has no effect on the next restart', async () => {
  const disk = await diskAfter({})
  const { raft, warned } = await start(disk, FORCE)
  expect(raft.membership).toEqual(alone(raft.identity.memberId))
  expect(warned).toEqual([expect.stringMatching(/^made a new cluster of this member alone/)])
  const again = await start(disk, FORCE)
  expect(again.raft.identity).toEqual(raft.identity)
  expect(again.warned).toEqual([expect.stringMatching(/changes nothing/)])
})

test("--force-new-cluster gives a copy of a single member's data a new cluster id and the new peer URLs", async () => {
  const disk = new MemoryFiles()
  const original = await start(disk)
  const url = 'http://127.0.0.1:9'
  const copy = await start(disk, FORCE, '--listen-peer-urls', url, '--initial-advertise-peer-urls', url)
  expect(copy.raft.identity.clusterId).not.toBe(original.raft.identity.clusterId)
  expect(copy.raft.membership).toEqual(original.raft.membership)
  expect(copy.store.members.list()).toMatchObject([{ peerURLs: [url] }])

  const moved = await start(disk, FORCE)
  expect(moved.raft.identity.clusterId).not.toBe(copy.raft.identity.clusterId)
  expect(moved.store.members.list()).toMatchObject([{ peerURLs: [URL_A] }])
})

test('--force-new-cluster takes effect again after one start without it', async () => {
  const disk = new MemoryFiles()
  const ids: string[] = []
  for (const words of [[], [FORCE], [FORCE], [], [FORCE]])
    ids.push((await start(disk, ...words)).raft.identity.clusterId)
  const [founded, forced, again, without, anew] = ids
  expect([again, without]).toEqual([forced, forced])
  expect(new Set([founded, forced, anew]).size).toBe(3)
})

test('--force-new-cluster discards an unapplied membership change that would add a voter', async () => {
  const promote = (id: MemberId): Entry => {
    const data = encodeMemberChange({ kind: 'promote', id })
    return makeEntry(2, 1, { kind: EntryKind.membership, data, checksum: crc32(data) })
  }
  const { raft, warned } = await start(await diskAfter({ membership: alone, unapplied: promote }), FORCE)
  expect(raft.membership).toEqual(alone(raft.identity.memberId))
  expect(raft.entries).toEqual([])
  expect(warned).toEqual([expect.stringMatching(/^made a new cluster/)])
})

test('--force-new-cluster fails on a member that joined but never received any data', async () => {
  const { raft, store } = bootstrapState([{ name: 'a', peerUrls: [URL_A] }], 'a', 'test', {})
  const newcomer = joiningState('cafe', raft.identity.memberId, store.members.list(), {})
  const disk = await diskOf(newcomer)
  await expect(start(disk, FORCE)).rejects.toMatchObject({ code: 'MUSTER_NOTHING_TO_KEEP' })
  expect((await start(disk)).store.appliedIndex).toBe(0)
})
