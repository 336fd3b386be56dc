/** When a checkpoint is due, what counts as saved, and who hears of it. */
import { describe, expect, test, vi } from 'vitest'
import { type CheckpointBounds, type CheckpointCapacity, Checkpoints } from '../../../src/replica/saving/checkpoints.ts'
import { command, StoreRig } from '../../support/store-rig.ts'
import { ME, makeEntry } from '../builders.ts'

const MEMBERSHIP = { voters: [ME], learners: [] }

function make(bounds: Partial<CheckpointBounds> = {}, room?: () => CheckpointCapacity) {
  const rig = new StoreRig()
  const checkpoints = new Checkpoints({ entries: 10, bytes: 1e9, ...bounds }, 0, room)
  const take = () => checkpoints.take(rig.store, MEMBERSHIP)
  /** A turn that applies entries which change no node. */
  const turn = (count: number, bytes = 0) => {
    for (let at = 0; at < count; at++) {
      rig.apply(undefined)
      checkpoints.count([makeEntry(rig.store.appliedIndex, 1, { data: new Uint8Array(bytes) })])
    }
    return take()
  }
  return { rig, checkpoints, take, turn }
}

describe('a checkpoint is due', () => {
  test('after so many entries, which are then counted anew', () => {
    const { turn } = make()
    for (const appliedIndex of [10, 20]) {
      expect(turn(9)).toBeUndefined()
      const checkpoint = turn(1)
      expect(checkpoint).toMatchObject({ marks: { appliedIndex }, membership: MEMBERSHIP, isWhole: false })
      checkpoint?.onFinished(true)
    }
  })

  test('after so many bytes of commands', () => {
    const { turn } = make({ bytes: 1000 })
    expect(turn(1, 999)).toBeUndefined()
    turn(1, 1)?.onFinished(true)
    expect(turn(1, 999)).toBeUndefined()
    expect(turn(1, 1)).toBeDefined()
  })

  test('after a short command that removes many bytes', () => {
    const { rig, turn } = make({ bytes: 10_000 })
    rig.do(command.set('/k', 'v'.repeat(20_000)))
    rig.store.captureCheckpoint()
    expect(turn(1)).toBeUndefined()
    rig.do(command.remove('/k'))
    expect(turn(1)).toBeDefined()
  })

  test('beside one that is being written only at four times the bound', () => {
    const { turn } = make()
    expect([turn(10), turn(39), turn(1)].map((checkpoint) => checkpoint?.marks.appliedIndex)).toEqual([
      10,
      undefined,
      50,
    ])
  })

  test('beside one that is being written not for a delete, however much it removes', () => {
    const { rig, turn } = make({ bytes: 10_000 })
    rig.do(command.set('/k', 'v'.repeat(200_000)))
    const first = turn(1)
    rig.do(command.remove('/k'))
    expect(turn(1)).toBeUndefined()
    first.onFinished(true)
    expect(turn(0)?.checksum.count).toBe(0)
  })

  test('after a removed directory is swept, or at four times the bound', () => {
    const [patient, overdue] = [make(), make()]
    for (const { rig, turn } of [patient, overdue]) {
      rig.do(command.set('/d/k'))
      rig.do(command.remove('/d', { recursive: true }))
      expect([rig.store.sweeping, turn(39)]).toEqual([true, undefined])
    }
    patient.rig.store.sweep()
    expect(patient.take()).toBeDefined()
    expect(overdue.turn(1)?.checksum.count).toBe(0)
  })

  test('not for what a snapshot has replaced', () => {
    const { checkpoints, turn } = make()
    turn(9)
    checkpoints.onSnapshotInstalled(100)
    expect([turn(9), checkpoints.savedIndex]).toEqual([undefined, 100])
  })
})

describe('the saved index', () => {
  test('moves when the disk has the checkpoint, not when it is cut', () => {
    const { checkpoints, turn } = make()
    const checkpoint = turn(10)
    turn(5)
    expect(checkpoints.savedIndex).toBe(0)
    checkpoint?.onFinished(true)
    expect([checkpoints.savedIndex, checkpoints.fullIndex]).toEqual([10, 0])
  })

  test('does not go back when a snapshot has overtaken a checkpoint', () => {
    const { checkpoints, turn } = make()
    const checkpoint = turn(10)
    checkpoints.onSnapshotInstalled(100)
    checkpoint?.onFinished(true)
    expect(checkpoints.savedIndex).toBe(100)
  })
})

describe('whoever asks for one', () => {
  test('hears at once if nothing is unsaved, but gets a whole one all the same', () => {
    const { checkpoints, take } = make()
    const done = vi.fn()
    checkpoints.request(done, false)
    expect([take(), done.mock.calls.length]).toEqual([undefined, 1])
    checkpoints.request(done, true)
    expect([take()?.isFull, done.mock.calls.length]).toEqual([true, 1])
  })

  test.each([0, 1])('waits for the one under way, and for the %i entries after it', (count) => {
    const { checkpoints, take, turn } = make()
    const done = vi.fn()
    const first = turn(10)
    checkpoints.request(done, false)
    expect(turn(count)).toBeUndefined()
    first?.onFinished(true)
    expect(done).not.toHaveBeenCalled()
    take()?.onFinished(true)
    expect([done.mock.calls.length, checkpoints.savedIndex]).toEqual([1, 10 + count])
  })

  test('waits for a whole one if the saved state turns out to be damaged', () => {
    const { checkpoints, take, turn } = make()
    const done = vi.fn()
    checkpoints.request(done, false)
    turn(3)?.onFinished(false)
    expect([done.mock.calls.length, checkpoints.savedIndex]).toEqual([0, 0])
    const whole = take()
    whole?.onFinished(true)
    expect([whole?.isFull, done.mock.calls.length, checkpoints.savedIndex, checkpoints.fullIndex]).toEqual([
      true,
      1,
      3,
      3,
    ])
    expect(turn(10)?.isFull).toBe(false)
  })
})

describe('on a disk that is short of room', () => {
  test('a checkpoint is deferred without blocking its caller, and is taken once there is room', () => {
    let room: CheckpointCapacity = 'none'
    const { checkpoints, take, turn } = make({}, () => room)
    const done = vi.fn()
    checkpoints.request(done, false)
    expect(turn(1)).toBeUndefined()
    expect(done).toHaveBeenCalledOnce()
    expect(checkpoints.savedIndex).toBe(0)
    room = 'enough'
    expect(take()).toMatchObject({ marks: { appliedIndex: 1 } })
  })

  test('an overdue checkpoint is deferred too, but a repair is not', () => {
    const { checkpoints, take, turn } = make({}, () => 'none')
    expect(turn(100)).toBeUndefined()
    checkpoints.request(() => {}, true)
    expect(take()).toMatchObject({ isWhole: true })
  })

  test('a checkpoint of the keys only gives up all past events', () => {
    const { rig, turn } = make({}, () => 'keysOnly')
    rig.do(command.set('/a'))
    const checkpoint = turn(10)
    expect(checkpoint).toMatchObject({
      blocks: [],
      retentionBounds: { eventsMax: 0 },
      marks: { clearedTo: rig.store.storeIndex },
    })
    expect([...checkpoint.changes].map(([path]) => path)).toContain('/a')
  })
})
