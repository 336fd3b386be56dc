/** Tests when a checkpoint is due, when the saved index advances, and when callers are notified. */
import { describe, expect, test, vi } from 'vitest'
import { type CheckpointBounds, type CheckpointCapacity, Checkpoints } from '../../../src/replica/saving/checkpoints.ts'
import { command, StoreRig } from '../../support/store-rig.ts'
import { ME, makeEntry } from '../builders.ts'

const MEMBERSHIP = { voters: [ME], learners: [] }

function make(bounds: Partial<CheckpointBounds> = {}, room?: () => CheckpointCapacity) {
  const rig = new StoreRig()
  const checkpoints = new Checkpoints({ entries: 10, bytes: 1e9, ...bounds }, 0, room)
  const take = () => checkpoints.captureIfDue(rig.store, MEMBERSHIP)
  /** A turn that applies entries which change no node. */
  const turn = (count: number, bytes = 0) => {
    for (let at = 0; at < count; at++) {
      rig.apply(undefined)
      checkpoints.countApplied([makeEntry(rig.store.appliedIndex, 1, { data: new Uint8Array(bytes) })])
    }
    return take()
  }
  return { rig, checkpoints, take, turn }
}

describe('checkpoint scheduling', () => {
  test('takes a checkpoint each time the entry count threshold is reached', () => {
    const { turn } = make()
    for (const appliedIndex of [10, 20]) {
      expect(turn(9)).toBeUndefined()
      const checkpoint = turn(1)
      expect(checkpoint).toMatchObject({ stateMeta: { appliedIndex }, membership: MEMBERSHIP, isFull: false })
      checkpoint?.onFinished(true)
    }
  })

  test('takes a checkpoint each time the command byte threshold is reached', () => {
    const { turn } = make({ bytes: 1000 })
    expect(turn(1, 999)).toBeUndefined()
    turn(1, 1)?.onFinished(true)
    expect(turn(1, 999)).toBeUndefined()
    expect(turn(1, 1)).toBeDefined()
  })

  test('takes a checkpoint after a small command that deletes many bytes', () => {
    const { rig, turn } = make({ bytes: 10_000 })
    rig.do(command.set('/k', 'v'.repeat(20_000)))
    rig.store.captureCheckpoint()
    expect(turn(1)).toBeUndefined()
    rig.do(command.remove('/k'))
    expect(turn(1)).toBeDefined()
  })

  test('starts a second concurrent checkpoint only at four times the threshold', () => {
    const { turn } = make()
    expect([turn(10), turn(39), turn(1)].map((checkpoint) => checkpoint?.stateMeta.appliedIndex)).toEqual([
      10,
      undefined,
      50,
    ])
  })

  test('does not start a second concurrent checkpoint for a delete, however large', () => {
    const { rig, turn } = make({ bytes: 10_000 })
    rig.do(command.set('/k', 'v'.repeat(200_000)))
    const first = turn(1)
    rig.do(command.remove('/k'))
    expect(turn(1)).toBeUndefined()
    first.onFinished(true)
    expect(turn(0)?.checksum.count).toBe(0)
  })

  test('waits until a removed directory is cleaned up, or until the log reaches four times the checkpoint threshold', () => {
    const [patient, overdue] = [make(), make()]
    for (const { rig, turn } of [patient, overdue]) {
      rig.do(command.set('/d/k'))
      rig.do(command.remove('/d', { recursive: true }))
      expect([rig.store.isSweeping, turn(39)]).toEqual([true, undefined])
    }
    patient.rig.store.sweep()
    expect(patient.take()).toBeDefined()
    expect(overdue.turn(1)?.checksum.count).toBe(0)
  })

  test('resets the entry count when a snapshot is installed', () => {
    const { checkpoints, turn } = make()
    turn(9)
    checkpoints.onSnapshotInstalled(100)
    expect([turn(9), checkpoints.savedIndex]).toEqual([undefined, 100])
  })
})

describe('the saved index', () => {
  test('advances when the checkpoint is on disk, not when it is captured', () => {
    const { checkpoints, turn } = make()
    const checkpoint = turn(10)
    turn(5)
    expect(checkpoints.savedIndex).toBe(0)
    checkpoint?.onFinished(true)
    expect([checkpoints.savedIndex, checkpoints.fullCheckpoint]).toEqual([10, undefined])
  })

  test('does not go backwards when a checkpoint completes after a newer snapshot was installed', () => {
    const { checkpoints, turn } = make()
    const checkpoint = turn(10)
    checkpoints.onSnapshotInstalled(100)
    checkpoint?.onFinished(true)
    expect(checkpoints.savedIndex).toBe(100)
  })
})

describe('a checkpoint request', () => {
  test('completes immediately if nothing is unsaved, unless a full checkpoint is requested', () => {
    const { checkpoints, take } = make()
    const done = vi.fn()
    checkpoints.request(done)
    expect([take(), done.mock.calls.length]).toEqual([undefined, 1])
    checkpoints.request(done, 'damage')
    expect([take()?.isFull, done.mock.calls.length]).toEqual([true, 1])
  })

  test.each([0, 1])('waits for the checkpoint in progress and for the %i entries applied after it', (count) => {
    const { checkpoints, take, turn } = make()
    const done = vi.fn()
    const first = turn(10)
    checkpoints.request(done)
    expect(turn(count)).toBeUndefined()
    first?.onFinished(true)
    expect(done).not.toHaveBeenCalled()
    take()?.onFinished(true)
    expect([done.mock.calls.length, checkpoints.savedIndex]).toEqual([1, 10 + count])
  })

  test('waits for a full checkpoint if the saved state turns out to be damaged', () => {
    const { checkpoints, take, turn } = make()
    const done = vi.fn()
    checkpoints.request(done)
    turn(3)?.onFinished(false)
    expect([done.mock.calls.length, checkpoints.savedIndex]).toEqual([0, 0])
    const whole = take()
    whole?.onFinished(true)
    expect([whole?.isFull, done.mock.calls.length, checkpoints.savedIndex, checkpoints.fullCheckpoint?.index]).toEqual([
      true,
      1,
      3,
      3,
    ])
    expect(turn(10)?.isFull).toBe(false)
  })
})

describe('checkpoints when disk space is low', () => {
  test('a checkpoint is deferred without blocking its caller, and is taken once space is available', () => {
    let room: CheckpointCapacity = 'none'
    const { checkpoints, take, turn } = make({}, () => room)
    const done = vi.fn()
    checkpoints.request(done)
    expect(turn(1)).toBeUndefined()
    expect(done).toHaveBeenCalledOnce()
    expect(checkpoints.savedIndex).toBe(0)
    room = 'enough'
    expect(take()).toMatchObject({ stateMeta: { appliedIndex: 1 } })
  })

  test('an overdue checkpoint is deferred too', () => {
    expect(make({}, () => 'none').turn(100)).toBeUndefined()
  })

  test.each(['enough', 'rewrite', 'keysOnly'] as const)(
    'a repair and its caller wait until the capacity is %s',
    (later) => {
      let room: CheckpointCapacity = 'none'
      const { checkpoints, take, turn } = make({}, () => room)
      const done = vi.fn()
      checkpoints.request(done, 'damage')
      expect([turn(3), done.mock.calls.length]).toEqual([undefined, 0])
      room = later
      take().onFinished(true)
      expect([done.mock.calls.length, checkpoints.fullCheckpoint?.index]).toEqual([1, 3])
    },
  )

  test.each([
    ['damage', 'purge'],
    ['purge', 'damage'],
  ] as const)('a repair after %s and %s counts as one after damage', (...reasons) => {
    const capacity = vi.fn(() => 'none' as const)
    const { checkpoints, take } = make({}, capacity)
    for (const reason of [...reasons, undefined]) checkpoints.request(() => {}, reason)
    take()
    expect(capacity.mock.calls).toEqual([['damage']])
  })

  test('a rewrite is a full checkpoint that keeps the log, unlike a repair', () => {
    const { checkpoints, turn } = make({}, () => 'rewrite')
    const checkpoint = turn(10)
    expect(checkpoint).toMatchObject({ isFull: true, freesSpace: true })
    checkpoint.onFinished(true)
    expect([checkpoints.savedIndex, checkpoints.fullCheckpoint]).toEqual([10, undefined])
  })

  test('a keys-only checkpoint discards all event history', () => {
    const { rig, turn } = make({}, () => 'keysOnly')
    rig.do(command.set('/a'))
    const checkpoint = turn(10)
    expect(checkpoint).toMatchObject({
      blocks: [],
      retentionBounds: { eventsMax: 0 },
      stateMeta: { clearedTo: rig.store.storeIndex },
    })
    expect([...checkpoint.changes].map(([path]) => path)).toContain('/a')
  })
})
