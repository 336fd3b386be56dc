/** The memory for the store: the rule, the warning before the refusal, bursts, and snapshots that do not fit. */
import { expect, test } from 'vitest'
import { MemoryWatch } from '../../src/member/memory.ts'
import { fitsWithSnapshot, isOut, storeLimitOf } from '../../src/member/memory-rules.ts'
import { Alarms } from '../../src/replica/alarms.ts'

const MIB = 2 ** 20

function watching() {
  const quiet = (): void => {}
  const alarms = new Alarms({ debug: quiet, info: quiet, warn: quiet, error: quiet })
  const replica = { alarms, store: { tree: { bytes: 0 }, appliedIndex: 1 }, commitIndex: 1 }
  const memory = new MemoryWatch({ memoryBytes: 1024 * MIB, replica: () => replica, changed: quiet })
  const stageAt = (mebibytes: number): string => {
    replica.store.tree.bytes = mebibytes * MIB
    memory.look()
    return memory.stage
  }
  const burst = (): number => Array.from({ length: 1000 }, () => memory.reserve(MIB)).filter(Boolean).length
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

test('a small member keeps up with any store that its heap could hold in release 1.0.0', () => {
  expect([isOut(120 * MIB, 256 * MIB), isOut(128 * MIB, 256 * MIB)]).toEqual([false, true])
  expect(fitsWithSnapshot(60 * MIB, 60 * MIB, 256 * MIB)).toBe(true)
})

test('the warning comes first, then the refusal, and deletes end both', () => {
  const { alarms, memory, stageAt } = watching()
  expect([stageAt(191), alarms.list()]).toEqual(['ample', []])
  expect([stageAt(192), memory.reserve(1)]).toEqual(['low', true])
  expect(alarms.list()).toMatchObject([{ code: 'MUSTER_LOW_MEMORY', isWarning: true }])
  expect([stageAt(256), memory.reserve(1)]).toEqual(['full', false])
  expect([stageAt(255), memory.reserve(1)]).toEqual(['full', false])
  expect([stageAt(251), memory.reserve(1)]).toEqual(['low', true])
  expect([stageAt(100), alarms.list()]).toEqual(['ample', []])
  expect(stageAt(512)).toBe('out')
})

test('a burst gets only what is left, and of that only the share of one voter', () => {
  const alone = watching()
  alone.stageAt(196)
  expect(alone.burst()).toBe(60)
  const ofThree = watching()
  ofThree.memory.share(3, [])
  ofThree.stageAt(196)
  expect(ofThree.burst()).toBe(20)
  ofThree.memory.release(20 * MIB, true)
  expect(ofThree.burst()).toBe(20)
})

test('writes that timed out count until the member has applied what is committed', () => {
  const { replica, memory, burst } = watching()
  replica.commitIndex = 9
  memory.release(burst() * MIB, false)
  expect(burst()).toBe(0)
  replica.store.appliedIndex = 9
  memory.look()
  expect(burst()).toBe(256)
})

test('the voter with the least memory sets the limit, and is the one that warns', () => {
  const { alarms, memory, stageAt } = watching()
  memory.share(3, [500 * MIB, 50 * MIB])
  expect([stageAt(50), memory.isFull, memory.reserve(1), alarms.list()]).toEqual(['ample', true, false, []])
  memory.share(3, [500 * MIB, 500 * MIB])
  expect(memory.reserve(1)).toBe(true)
})

test('a full store fits beside a full store; more raises an alarm until the member gets on', () => {
  const { alarms, replica, memory, stageAt } = watching()
  stageAt(280)
  expect(memory.admitSnapshot(280 * MIB)).toBe(true)
  stageAt(0)
  expect(memory.admitSnapshot(600 * MIB)).toBe(false)
  memory.look()
  expect(alarms.list()[0]?.text).toContain('cannot catch up')
  replica.store.appliedIndex += 1
  memory.look()
  expect(alarms.list()).toEqual([])
})
