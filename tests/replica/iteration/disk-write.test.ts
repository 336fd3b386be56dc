/** Tests the disk write of one iteration: its log metadata, whether it is synced, and how far the log is trimmed. */
import { describe, expect, test } from 'vitest'
import type { Ready } from '../../../src/raft/ready.ts'
import type { HardState } from '../../../src/raft/types.ts'
import { type DiskWrite, DiskWriteBuilder } from '../../../src/replica/iteration/disk-write.ts'
import { Checkpoints } from '../../../src/replica/saving/checkpoints.ts'
import { Flusher } from '../../../src/replica/saving/flusher.ts'
import { StoreIndexSteps } from '../../../src/replica/saving/index-steps.ts'
import { LogRetention } from '../../../src/replica/saving/log-retention.ts'
import { batch, ME, makeEntry, makeReplica, setCommand } from '../builders.ts'

const HARD: HardState = { term: 2, vote: ME, commitIndex: 1 }

/** The log keeps one entry, and a checkpoint is due after ten. */
function makeWriter() {
  const { store, members } = makeReplica().replica
  const { membership } = members
  const keeper = new LogRetention({ entriesMax: 1, bytesMax: 1e9 })
  const checkpoints = new Checkpoints({ entries: 10, bytes: 1e9 }, 1)
  const flusher = new Flusher()
  const raft = {
    retainAfterIndex: Number.POSITIVE_INFINITY,
    replicatedIndex: 0,
    compact: () => {},
  }
  const writer = new DiskWriteBuilder(
    { raft, store, members, retention: keeper, flusher, checkpoints, indexSteps: new StoreIndexSteps() },
    1,
  )
  store.captureCheckpoint()
  const apply = (count: number): DiskWrite | undefined => {
    const committed = Array.from({ length: count }, (_, at) => makeEntry(store.appliedIndex + 1 + at, 1))
    for (const entry of committed) {
      store.apply(entry, setCommand('/k'))
      keeper.recordApplied(entry)
    }
    return writer.build(batch({ committed }))
  }
  const build = (fields: Partial<Ready>, generation?: number) => writer.build(batch(fields), generation)
  return { writer, build, apply, raft, checkpoints, flusher, membership }
}

describe('the disk write for a Raft batch', () => {
  test('contains the entries and the hard state, and is synced', () => {
    const entries = [makeEntry(2, 2), makeEntry(3, 2)]
    expect(makeWriter().build({ entries, hardState: HARD, mustSync: true })).toEqual({
      ...{ metadata: { hardState: HARD }, entries, discardsEarlierEntries: false, sync: true, checkpoint: undefined },
    })
  })

  test('is not synced if only the commit index changed, unless a flush was requested', () => {
    const { build, flusher } = makeWriter()
    expect(build({ hardState: HARD })).toMatchObject({ metadata: { hardState: HARD }, sync: false })
    flusher.request(() => {})
    expect(build({ hardState: HARD })).toMatchObject({ sync: true })
  })

  test('is skipped when there is no batch', () => {
    expect(makeWriter().writer.build(undefined)).toBeUndefined()
  })

  test('replaces both the log and the saved state when the batch has a snapshot', () => {
    const { build, checkpoints, membership } = makeWriter()
    const snapshot = { index: 50, term: 4, stampMs: 999, membership }
    const write = build({ snapshot }, 7)
    expect(write).toMatchObject({
      metadata: { logStart: snapshot, generation: 7 },
      discardsEarlierEntries: true,
      sync: true,
    })
    expect(checkpoints.savedIndex).toBe(50)
  })

  test('is synced when a checkpoint becomes due, so that the log covers the checkpoint', () => {
    const { apply } = makeWriter()
    expect(apply(9)).toMatchObject({ sync: false, checkpoint: undefined })
    expect(apply(1)).toMatchObject({ sync: true, checkpoint: { stateMeta: { appliedIndex: 11 } } })
  })
})

describe('the log', () => {
  test('is never trimmed beyond the last checkpoint that is on the disk', () => {
    const { apply, writer } = makeWriter()
    const first = apply(10)
    expect([first?.metadata, apply(5)?.metadata]).toEqual([{}, {}])
    first?.checkpoint?.onFinished(true)
    expect(writer.build(undefined)).toMatchObject({
      metadata: { logStart: { index: 11, term: 1, stampMs: 110 } },
      discardsEarlierEntries: false,
      sync: true,
    })
    expect(apply(4)?.metadata).toEqual({})
  })

  test('is not trimmed after a failed checkpoint, but is trimmed to a full one even if a follower lags', () => {
    const { apply, writer, raft } = makeWriter()
    apply(10)?.checkpoint?.onFinished(false)
    const whole = apply(3)
    expect([whole?.metadata, whole?.checkpoint?.isFull]).toEqual([{}, true])
    raft.retainAfterIndex = 2
    whole?.checkpoint?.onFinished(true)
    expect(writer.build(undefined)?.metadata.logStart).toMatchObject({ index: 14, term: 1, stampMs: 140 })
  })

  test('keeps entries that a follower needs, even if a checkpoint covers them', () => {
    const { apply, writer, raft } = makeWriter()
    raft.retainAfterIndex = 4
    apply(10)?.checkpoint?.onFinished(true)
    expect(writer.build(undefined)?.metadata.logStart?.index).toBe(4)
  })
})
