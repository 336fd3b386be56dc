/** The memory for the store: the rule, the warning before the refusal, bursts, and snapshots that do not fit. */
import { expect, test } from 'vitest'
import { Alarms } from '../../../src/replica/health/alarms.ts'
import { MemoryWatch } from '../../../src/server/health/memory.ts'
import { fitsWithSnapshot, isOutOfMemory, storeLimitOf } from '../../../src/server/health/memory-rules.ts'

const MIB = 2 ** 20

function watching() {
  const quiet = (): void => {}
  const alarms = new Alarms({ debug: quiet, info: quiet, warn: quiet, error: quiet })
  const replica = { alarms, store: { tree: { bytes: 0 }, appliedIndex: 1 }, commitIndex: 1 }
  const memory = new MemoryWatch({ memoryBytes: 1024 * MIB, replica, changed: quiet })
  const stageAt = (mebibytes: number): string => {
    replica.store.tree.bytes = mebibytes * MIB
    memory.poll()
    return memory.stage
  }
  const burst = (): number =>
    Array.from({ length: 1000 }, () => memory.reserve(MIB)).filter((verdict) => verdict === 'reserved').length
  return { alarms, replica, memory, stageAt, burst }
}

test.for([
  [256, 32],
  [512, 85],
  [1024, 256],
  [4096, 1280],
] as const)('%i MiB of memory are enough for the store that docs/capacity.md names', ([memory, store]) => {
  expect(Math.floor(storeLimitOf(memory * MIB) / MIB)).toBe(store)
})

test('a small member keeps up with any store that its heap could hold without the limits', () => {
  expect([isOutOfMemory(120 * MIB, 256 * MIB), isOutOfMemory(128 * MIB, 256 * MIB)]).toEqual([false, true])
  expect(fitsWithSnapshot(60 * MIB, 60 * MIB, 256 * MIB)).toBe(true)
})

test('the warning comes first, then the refusal, and deletes end both', () => {
  const { alarms, memory, stageAt } = watching()
  expect([stageAt(191), alarms.list()]).toEqual(['ample', []])
  expect([stageAt(192), memory.reserve(1)]).toEqual(['low', 'reserved'])
  expect(alarms.list()).toMatchObject([{ code: 'MUSTER_LOW_MEMORY', isWarning: true }])
  memory.release(1, true)
  expect([stageAt(256), memory.reserve(1)]).toEqual(['full', 'refused'])
  expect([stageAt(255), memory.reserve(1)]).toEqual(['full', 'refused'])
  expect([stageAt(251), memory.reserve(1)]).toEqual(['low', 'reserved'])
  expect([stageAt(100), alarms.list()]).toEqual(['ample', []])
  expect(stageAt(512)).toBe('out')
})

test('the voters share a sixteenth of the limit for writes on their way, or what is left', () => {
  const { memory, stageAt, burst } = watching()
  memory.setVoterLimits(4, [])
  expect([burst(), memory.reserve(1)]).toEqual([4, 'later'])
  memory.release(4 * MIB, true)
  stageAt(248)
  expect(burst()).toBe(2)
})

test('writes that timed out count until the member has applied what is committed', () => {
  const { replica, memory, stageAt, burst } = watching()
  stageAt(246)
  replica.commitIndex = 9
  memory.release(burst() * MIB, false)
  expect(memory.reserve(1)).toBe('refused')
  replica.store.appliedIndex = 9
  expect(burst()).toBe(10)
})

test('the voter with the least memory sets the limit, and is the one that warns', () => {
  const { alarms, memory, stageAt } = watching()
  memory.setVoterLimits(3, [{ storeLimit: 500 * MIB }, { storeLimit: 50 * MIB }])
  expect([stageAt(50), memory.isFull, memory.reserve(1), alarms.list()]).toEqual(['ample', true, 'refused', []])
  memory.setVoterLimits(3, [{ storeLimit: 500 * MIB }, { storeLimit: 500 * MIB }])
  expect(memory.reserve(1)).toBe('reserved')
})

test('a full store fits beside a full store; more raises an alarm until the member gets on', () => {
  const { alarms, replica, memory, stageAt } = watching()
  stageAt(280)
  expect(memory.admitSnapshot(280 * MIB)).toBe(true)
  stageAt(0)
  expect(memory.admitSnapshot(600 * MIB)).toBe(false)
  memory.poll()
  expect(alarms.list()[0]?.text).toContain('cannot catch up')
  replica.store.appliedIndex += 1
  memory.poll()
  expect(alarms.list()).toEqual([])
})

test('the largest writes that three members let in at once leave room for a snapshot', () => {
  const { memory, stageAt } = watching()
  memory.setVoterLimits(3, [])
  stageAt(198)
  expect([31, 1, 30].map((mebibytes) => memory.reserve(mebibytes * MIB))).toEqual(['refused', 'reserved', 'later'])
  memory.release(MIB, true)
  expect(memory.reserve(30 * MIB)).toBe('reserved')
  expect(fitsWithSnapshot((198 + 90) * MIB, (198 + 90) * MIB, 1024 * MIB)).toBe(true)
})
