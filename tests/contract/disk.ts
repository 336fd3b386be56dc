/**
 * The contract tests of `Disk`. They run against both real files and the simulator's files.
 */
import assert from 'node:assert'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { Storage } from '../../src/disk/storage.ts'
import { type Entry, memberId } from '../../src/raft/types.ts'
import type { StoredMemberState } from '../../src/replica/disk.ts'
import { singleMemberBindings } from '../../src/replica/membership/binding-table.ts'
import { saveState } from '../../src/replica/saving/save-state.ts'
import { decodeCommand } from '../../src/store/commands/command-codec.ts'
import { receiveSnapshot } from '../../src/store/saving/snapshot.ts'
import { StateMachine } from '../../src/store/state-machine.ts'
import { ME, makeEntry, setCommand } from '../replica/builders.ts'
import { chunksOf, loneState } from '../support/saved-store.ts'
import { command, StoreRig } from '../support/store-rig.ts'

/** Makes an empty place for one test. @returns what opens it, each time anew. */
export type MakePlace = () => Promise<() => Promise<Storage>>

const MEMBERSHIP = { voters: [ME, memberId('b2')], learners: [memberId('c3')] }

function entries(from: number, to: number, term: number): Entry[] {
  return Array.from({ length: to - from + 1 }, (_, at) => makeEntry(from + at, term, {}, setCommand(`/k${from + at}`)))
}

const plain = (log: readonly Entry[]) =>
  log.map((entry) => ({ ...entry, data: Buffer.from(entry.data).toString('latin1') }))

/** A disk that holds an empty store. */
async function formatted(makePlace: MakePlace) {
  const open = await makePlace()
  const rig = {
    disk: await open(),
    store: new StateMachine(),
    async restart(): Promise<StoredMemberState> {
      await rig.disk.close()
      rig.disk = await open()
      const state = await rig.disk.load()
      assert(state !== undefined, 'a state was saved')
      return state
    },
    /** Writes and applies entries, and saves a checkpoint of them. */
    async commit(log: readonly Entry[], isWhole = false): Promise<boolean> {
      for (const entry of log) rig.store.apply(entry, decodeCommand(entry.data))
      const hardState = { term: rig.store.appliedTerm, vote: undefined, commitIndex: rig.store.appliedIndex }
      await rig.disk.write({ metadata: { hardState }, entries: log }, true)
      return rig.disk.checkpoint({ ...rig.store.captureCheckpoint(isWhole), membership: MEMBERSHIP })
    },
  }
  onTestFinished(() => rig.disk.close())
  expect(await rig.disk.load()).toBeUndefined()
  await saveState(rig.disk, loneState(rig.store))
  return rig
}

export function diskContract(name: string, makePlace: MakePlace): void {
  describe(`the log, ${name}`, () => logContract(makePlace))
  describe(`the saved state, ${name}`, () => stateContract(makePlace))
}

function logContract(makePlace: MakePlace): void {
  test('returns every field of every entry after a restart', async () => {
    const rig = await formatted(makePlace)
    const log = [
      makeEntry(1, 3, { seq: 0 }),
      makeEntry(2, 3, { seq: 2 ** 47 - 1, stampMs: 2 ** 50 }, setCommand('/ä', 'väl')),
      makeEntry(3, 2 ** 40, { origin: memberId('ffffffffffffffff') }, setCommand('/b', 'x'.repeat(700_000))),
    ]
    await rig.disk.write({ metadata: {}, entries: log }, true)
    expect(plain((await rig.restart()).raft.entries)).toEqual(plain(log))
  })

  test('restores both a recorded vote and the absence of a vote', async () => {
    const rig = await formatted(makePlace)
    for (const vote of [memberId('b2'), undefined]) {
      const hardState = { term: 5, vote, commitIndex: 0 }
      await rig.disk.write({ metadata: { hardState } }, true)
      expect((await rig.restart()).raft.hardState).toStrictEqual(hardState)
    }
  })

  test('keeps the last of many concurrent writes, whether or not they were synced', async () => {
    const rig = await formatted(makePlace)
    const hardStates = Array.from({ length: 200 }, (_, term) => ({ term, vote: undefined, commitIndex: 0 }))
    const writes = hardStates.map((hardState, at) => rig.disk.write({ metadata: { hardState } }, at % 3 === 0))
    expect(rig.disk.metadata.hardState?.term).toBe(199)
    await Promise.all([...writes, rig.disk.write({ metadata: {} }, true)])
    expect((await rig.restart()).raft.hardState.term).toBe(199)
  })

  test('keeps a metadata field until it is set to null', async () => {
    const rig = await formatted(makePlace)
    const roster = singleMemberBindings('f1', ME, 'd1')
    await rig.disk.write({ metadata: { roster, isRestored: true } }, true)
    await rig.disk.write({ metadata: { isRestored: null } }, true)
    await rig.restart()
    expect([rig.disk.metadata.roster, rig.disk.metadata.isRestored]).toEqual([roster, undefined])
  })

  test('drops the tail of the log when a write overwrites earlier entries', async () => {
    const rig = await formatted(makePlace)
    for (const log of [entries(1, 3, 1), entries(4, 5, 1), entries(6, 9, 1), entries(5, 5, 2)]) {
      await rig.disk.write({ metadata: {}, entries: log }, true)
    }
    expect((await rig.restart()).raft.entries.map(({ term }) => term)).toEqual([1, 1, 1, 1, 2])
    await rig.disk.write({ metadata: {}, entries: entries(3, 3, 3) }, true)
    expect((await rig.restart()).raft.entries.map(({ term }) => term)).toEqual([1, 1, 3])
  })

  test('starts at the trim point, even in the middle of a batch, and continues in new files', async () => {
    const rig = await formatted(makePlace)
    await rig.commit(entries(1, 6, 1))
    rig.disk.rotateLog()
    const logStart = { index: 4, term: 1, stampMs: 40, membership: MEMBERSHIP }
    await rig.disk.write({ metadata: { logStart }, entries: entries(7, 7, 1) }, true)
    const { raft } = await rig.restart()
    expect([raft.logStart, plain(raft.entries)]).toEqual([logStart, plain(entries(5, 7, 1))])
  })
}

function stateContract(makePlace: MakePlace): void {
  test.each([false, true])(
    'is restored from the last checkpoint, with its members and events (full checkpoint: %s)',
    async (isWhole) => {
      const rig = await formatted(makePlace)
      expect([await rig.commit(entries(1, 3, 1)), await rig.commit(entries(4, 5, 1), isWhole)]).toEqual([true, true])
      await rig.disk.write({ metadata: {}, entries: entries(6, 7, 1) }, true)
      const { raft, store } = await rig.restart()
      expect([store.digest(), store.stateMeta]).toEqual([rig.store.digest(), rig.store.stateMeta])
      expect([raft.membership, raft.entries.length]).toEqual([MEMBERSHIP, 7])
      expect(store.history.inMemory()).toEqual(rig.store.history.inMemory())
      expect([await rig.disk.read(2), await rig.disk.read(6)]).toMatchObject([[{ index: 2 }, { index: 3 }], []])
    },
  )

  /** A snapshot at entry 20 is staged beside three entries. */
  async function staged() {
    const rig = await formatted(makePlace)
    await rig.commit(entries(1, 3, 1))
    const other = new StoreRig()
    for (let at = 0; at < 20; at += 1) other.do(command.set(`/other/${at}`, 'v'))
    const staging = rig.disk.stage(false)
    const store = await receiveSnapshot(chunksOf(other.store), staging)
    const generation = await staging.finish({ ...store.captureCheckpoint(), membership: MEMBERSHIP })
    const { hardState, logStart } = loneState(store).raft
    const switchOver = () =>
      rig.disk.write({ metadata: { hardState, logStart, generation }, discardsEarlierEntries: true }, true)
    return { rig, other, switchOver }
  }

  test('is not affected by a staged snapshot', async () => {
    const { rig } = await staged()
    expect((await rig.restart()).store.digest()).toBe(rig.store.digest())
  })

  test('is replaced, together with the log, by the single write that installs a snapshot', async () => {
    const { rig, other, switchOver } = await staged()
    await rig.disk.write({ metadata: {}, entries: entries(4, 30, 1) }, true)
    await switchOver()
    await rig.disk.write({ metadata: {}, entries: entries(21, 21, 2) }, true)
    const { raft, store } = await rig.restart()
    expect([store.digest(), raft.logStart.index, plain(raft.entries)]).toEqual([
      other.store.digest(),
      20,
      plain(entries(21, 21, 2)),
    ])
  })

  test('keeps pinned history readable after a snapshot replaces the state', async () => {
    const { rig, other, switchOver } = await staged()
    const held = rig.disk.pinHistory()
    await switchOver()
    // It is done after the files that nothing refers to are deleted.
    await rig.disk.compact()
    expect(await held.read(1)).toEqual(rig.store.history.inMemory())
    expect(await rig.disk.read(1)).toEqual(other.store.history.inMemory())
    held.release()
  })
}
