/**
 * The real storage over in-memory files, for a store without a replica.
 *
 * Its log has no entries, and starts at the index of each checkpoint. Also provides snapshots as chunks. Contains no assertions.
 */
import assert from 'node:assert'
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { Storage } from '../../src/disk/storage.ts'
import { memberId } from '../../src/raft/types.ts'
import type { StoredMemberState } from '../../src/replica/disk.ts'
import { saveState } from '../../src/replica/saving/save-state.ts'
import type { StoreOptions } from '../../src/store/options.ts'
import type { HistoryReader } from '../../src/store/ports.ts'
import { Section } from '../../src/store/saving/rows.ts'
import { encodeSnapshot, receiveSnapshot } from '../../src/store/saving/snapshot.ts'
import { StateMachine } from '../../src/store/state-machine.ts'
import { MemoryFiles } from './memory-files.ts'

const ID = memberId('a1')

/** `store` as that of a lone member whose log is empty. */
export function loneState(store: StateMachine): StoredMemberState {
  const membership = { voters: [ID], learners: [] }
  const { appliedIndex: index, appliedTerm: term, clockMs: stampMs } = store
  const raft = {
    identity: { clusterId: 'c1', memberId: ID },
    hardState: { term, vote: undefined, commitIndex: index },
    ...{ logStart: { index, term, stampMs, membership }, membership, entries: [] },
  }
  return { raft, store }
}

/** The snapshot of this moment. Without `history` all events must be in memory. */
export function chunksOf(store: StateMachine, history?: HistoryReader): AsyncIterable<Buffer> {
  const none: HistoryReader = { read: () => assert.fail('the events of this store are in memory') }
  return encodeSnapshot(store.captureImage(), history ?? none, async () => {})
}

/** The store that a snapshot makes. Its rows are thrown away. */
export function received(chunks: AsyncIterable<Buffer>, options?: StoreOptions): Promise<StateMachine> {
  return receiveSnapshot(chunks, { add: async () => {} }, options)
}

/** It holds an empty store at first. */
export class SavedStore implements HistoryReader {
  readonly files = new MemoryFiles()
  readonly storage: Promise<Storage> = this.#open()

  readonly read: HistoryReader['read'] = async (fromIndex) => (await this.storage).read(fromIndex)

  /** Rows of nodes, in all checkpoints. */
  get nodeCount(): number {
    const keys = [...this.files.tables.values()].flatMap((rows) => [...rows.keys()])
    return keys.filter((key) => key.charCodeAt(0) === Section.nodes).length
  }

  /** Writes a checkpoint. The cut is taken before this returns. */
  async save(store: StateMachine): Promise<void> {
    const { hardState, logStart, membership } = loneState(store).raft
    const cut = store.captureCheckpoint()
    const storage = await this.storage
    assert(await storage.checkpoint({ ...cut, membership }), 'the checkpoint is not damaged')
    await storage.write({ metadata: { hardState, logStart }, discardsEarlierEntries: true }, true)
    cut.markSaved()
  }

  /** Takes in a snapshot, which counts from then on. */
  async receive(chunks: AsyncIterable<Buffer>, options?: StoreOptions): Promise<StateMachine> {
    const storage = await this.storage
    const staging = storage.stage(false)
    try {
      const store = await receiveSnapshot(chunks, staging, options)
      await saveState(storage, loneState(store), {}, staging)
      return store
    } catch (error) {
      staging.discard()
      throw error
    } finally {
      // Files go in the background, and in memory that takes no pass of the loop.
      await nextTurn()
    }
  }

  /** What a start would read now. */
  async restore(options?: StoreOptions): Promise<StateMachine> {
    await this.storage
    const state = await (await new MemoryFiles().copyFrom(this.files).open()).load(options)
    assert(state !== undefined, 'a state was saved')
    return state.store
  }

  async #open(): Promise<Storage> {
    const storage = await this.files.open()
    await storage.load()
    await saveState(storage, loneState(new StateMachine()))
    return storage
  }
}
