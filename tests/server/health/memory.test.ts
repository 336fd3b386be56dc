/** Tests the memory limit of the store: its formula, the warning before writes are refused, bursts, and snapshots that do not fit. */
import { expect, test } from 'vitest'
import { Alarms } from '../../../src/replica/health/alarms.ts'
import { MemoryMonitor } from '../../../src/server/health/memory.ts'
import { fitsWithSnapshot, isOutOfMemory, storeLimitOf } from '../../../src/server/health/memory-rules.ts'

const MIB = 2 ** 20

function watching() {
  const quiet = (): void => {}
  const alarms = new Alarms({ debug: quiet, info: quiet, warn: quiet, error: quiet })
  const replica = { alarms, store: { tree: { bytes: 0 }, appliedIndex: 1 }, commitIndex: 1 }
  const memory = new MemoryMonitor({ memoryBytes: 1024 * MIB, replica, onChange: quiet })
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
] as const)('%i MiB of memory gives the store limit listed in docs/capacity.md', ([memory, store]) => {
  expect(Math.floor(storeLimitOf(memory * MIB) / MIB)).toBe(store)
})

test('a member with 256 MiB accepts a store over its limit as long as the store fits in the heap', () => {
  expect([isOutOfMemory(120 * MIB, 256 * MIB), isOutOfMemory(128 * MIB, 256 * MIB)]).toEqual([false, true])
  expect(fitsWithSnapshot(60 * MIB, 60 * MIB, 256 * MIB)).toBe(true)
})

test('a growing store raises a warning, then refuses writes, and shrinking it clears both', () => {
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

test('in-flight writes of all voters share 1/16 of the limit, or the remaining space if that is less', () => {
  const { memory, stageAt, burst } = watching()
  memory.setVoterLimits(4, [])
  expect([burst(), memory.reserve(1)]).toEqual([4, 'deferred'])
  memory.release(4 * MIB, true)
  stageAt(248)
  expect(burst()).toBe(2)
})

test('timed-out writes keep their reservation until the member has applied all committed entries', () => {
  const { replica, memory, stageAt, burst } = watching()
  stageAt(246)
  replica.commitIndex = 9
  memory.release(burst() * MIB, false)
  expect(memory.reserve(1)).toBe('refused')
  replica.store.appliedIndex = 9
  expect(burst()).toBe(10)
})

test('the voter with the least memory sets the limit, and other members raise no warning for it', () => {
  const { alarms, memory, stageAt } = watching()
  memory.setVoterLimits(3, [{ storeLimit: 500 * MIB }, { storeLimit: 50 * MIB }])
  expect([stageAt(50), memory.isFull, memory.reserve(1), alarms.list()]).toEqual(['ample', true, 'refused', []])
  memory.setVoterLimits(3, [{ storeLimit: 500 * MIB }, { storeLimit: 500 * MIB }])
  expect(memory.reserve(1)).toBe('reserved')
})

test('accepts a full-size snapshot beside a full store; a larger one raises an alarm until the member progresses', () => {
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

test('the largest writes that three members admit concurrently still leave memory for a snapshot', () => {
  const { memory, stageAt } = watching()
  memory.setVoterLimits(3, [])
  stageAt(198)
  expect([31, 1, 30].map((mebibytes) => memory.reserve(mebibytes * MIB))).toEqual(['refused', 'reserved', 'deferred'])
  memory.release(MIB, true)
  expect(memory.reserve(30 * MIB)).toBe('reserved')
  expect(fitsWithSnapshot((198 + 90) * MIB, (198 + 90) * MIB, 1024 * MIB)).toBe(true)
})
