/** Tests the leader's progress tracking for one follower: the three states, and the window of in-flight appends. */
import { describe, expect, test } from 'vitest'
import { Progress } from '../../src/raft/progress.ts'
import { memberId } from '../../src/raft/types.ts'

function makeProgress(nextIndex = 5, countMax = 3, bytesMax = 1000): Progress {
  return new Progress(memberId('2'), nextIndex, { countMax, bytesMax }, 10)
}

/** In `replicate`, with everything up to `matchIndex` acknowledged. */
function makeReplicating(matchIndex = 4, countMax = 3, bytesMax = 1000): Progress {
  const progress = makeProgress(matchIndex + 1, countMax, bytesMax)
  progress.acknowledge(matchIndex)
  progress.becomeReplicate()
  return progress
}

function stateOf(progress: Progress) {
  const { state, matchIndex, nextIndex, isPaused, inflightCount, inflightBytes } = progress
  return { state, matchIndex, nextIndex, isPaused, inflightCount, inflightBytes }
}

describe('probe state', () => {
  test('pauses after one append until an append reply or heartbeat reply arrives', () => {
    const progress = makeProgress()
    progress.recordAppendSent(6, 100, 3)
    expect(stateOf(progress)).toEqual({
      state: 'probe',
      matchIndex: 0,
      nextIndex: 5,
      isPaused: true,
      inflightCount: 0,
      inflightBytes: 0,
    })
    expect(() => progress.recordAppendSent(6, 100, 3)).toThrow('paused')
    progress.onHeartbeatReply(6)
    expect(progress.isPaused).toBe(false)
  })

  test.each([
    [4, 2, 3],
    [4, 9, 4],
    [4, 0, 1],
  ])('on a rejection of index %i with hint %i, moves nextIndex back to %i', (rejected, agree, nextIndex) => {
    const progress = makeProgress(5)
    progress.recordAppendSent(4, 0, 0)
    expect(progress.backOff(rejected, agree)).toBe(true)
    expect(stateOf(progress)).toMatchObject({ state: 'probe', nextIndex, isPaused: false })
  })

  test('ignores a stale rejection of an earlier probe', () => {
    const progress = makeProgress(5)
    progress.recordAppendSent(4, 0, 0)
    expect(progress.backOff(3, 1)).toBe(false)
    expect(stateOf(progress)).toMatchObject({ nextIndex: 5, isPaused: true })
  })

  test('never moves nextIndex below matchIndex + 1 on a rejection', () => {
    const progress = makeProgress(9)
    progress.acknowledge(4)
    expect(progress.backOff(8, 1)).toBe(true)
    expect(progress.nextIndex).toBe(5)
  })
})

describe('replicate state', () => {
  test('pipelines appends until the in-flight count limit is reached', () => {
    const progress = makeReplicating(4, 2)
    progress.recordAppendSent(6, 100, 4)
    progress.recordAppendSent(7, 50, 4)
    expect(stateOf(progress)).toEqual({
      state: 'replicate',
      matchIndex: 4,
      nextIndex: 8,
      isPaused: true,
      inflightCount: 2,
      inflightBytes: 150,
    })
  })

  test('pauses at the in-flight byte limit, which the last append may exceed', () => {
    const progress = makeReplicating(4, 9, 100)
    progress.recordAppendSent(5, 99, 4)
    expect(progress.isPaused).toBe(false)
    progress.recordAppendSent(6, 500, 4)
    expect(stateOf(progress)).toMatchObject({ isPaused: true, inflightBytes: 599 })
  })

  test('does not count an empty append as in flight', () => {
    const progress = makeReplicating(4, 1)
    progress.recordAppendSent(4, 0, 4)
    expect(stateOf(progress)).toMatchObject({ isPaused: false, inflightCount: 0, nextIndex: 5 })
  })

  test('frees all acknowledged appends, even after the ring buffer wraps around', () => {
    const progress = makeReplicating(0, 3)
    for (let index = 1; index <= 20; index += 2) {
      progress.recordAppendSent(index, 10, 0)
      progress.recordAppendSent(index + 1, 20, 0)
      expect(progress.acknowledge(index)).toBe(true)
      expect([progress.inflightCount, progress.inflightBytes]).toEqual([1, 20])
      progress.acknowledge(index + 1)
      expect([progress.inflightCount, progress.inflightBytes]).toEqual([0, 0])
    }
  })

  test('ignores a stale acknowledgement', () => {
    const progress = makeReplicating(4)
    expect([progress.acknowledge(3), progress.acknowledge(4), progress.matchIndex]).toEqual([false, false, 4])
  })

  test('returns to probing at the hinted index and clears in-flight appends on a rejection', () => {
    const progress = makeReplicating(4)
    progress.recordAppendSent(6, 100, 4)
    progress.recordAppendSent(8, 100, 4)
    expect(progress.backOff(8, 6)).toBe(true)
    expect(stateOf(progress)).toEqual({
      state: 'probe',
      matchIndex: 4,
      nextIndex: 7,
      isPaused: false,
      inflightCount: 0,
      inflightBytes: 0,
    })
    expect(makeReplicating(4).backOff(4, 0)).toBe(false)
  })

  test('on a heartbeat reply, frees one slot of a full window and schedules an append if entries are missing', () => {
    const progress = makeReplicating(4, 2)
    progress.recordAppendSent(5, 10, 4)
    progress.recordAppendSent(6, 10, 4)
    progress.onHeartbeatReply(6)
    expect([progress.inflightCount, progress.appendDue, progress.recentActive]).toEqual([1, true, true])
    progress.recordAppendSent(6, 0, 4)
    expect(progress.appendDue).toBe(false)
    progress.acknowledge(6)
    progress.onHeartbeatReply(6)
    expect(progress.appendDue).toBe(false)
  })

  test('tracks the commit index that has been sent to the follower', () => {
    const progress = makeReplicating(4)
    progress.recordAppendSent(6, 10, 3)
    expect(progress.sentCommitIndex).toBe(3)
    progress.recordAppendSent(6, 0, 9)
    expect(progress.sentCommitIndex).toBe(6)
    progress.becomeProbe()
    expect(progress.sentCommitIndex).toBe(4)
  })
})

describe('snapshot state', () => {
  test('pauses appends during the transfer, then probes from the index after the snapshot', () => {
    const progress = makeProgress()
    progress.becomeSnapshot(9)
    progress.onHeartbeatReply(12)
    expect([progress.isPaused, progress.backOff(4, 1)]).toEqual([true, false])
    progress.becomeProbe()
    expect(stateOf(progress)).toMatchObject({ state: 'probe', nextIndex: 10, isPaused: false })
  })

  test('waits for a reply from the follower before retrying a failed snapshot', () => {
    const progress = makeProgress()
    progress.becomeSnapshot(9)
    progress.snapshotFailed()
    expect(stateOf(progress)).toMatchObject({ state: 'probe', nextIndex: 1, isPaused: true })
    progress.onHeartbeatReply(9)
    expect(progress.isPaused).toBe(false)
  })
})

test('check() throws when matchIndex or nextIndex violates an invariant', () => {
  const progress = makeReplicating(4)
  progress.checkInvariants(4)
  expect(() => progress.checkInvariants(3)).toThrow('never matches more')
  progress.nextIndex = 4
  expect(() => progress.checkInvariants(9)).toThrow('what is next')
})
