/** Tests the thresholds for low disk space and their consequences. These are pure calculations, without a disk. */
import { expect, test } from 'vitest'
import type { CapacityStage } from '../../../src/peer/vitals.ts'
import { memberId } from '../../../src/raft/types.ts'
import {
  diskLimitOf,
  evaluateSpace,
  isCompactionDue,
  isFull,
  maxDatabaseBytes,
  retentionShareOf,
} from '../../../src/server/health/disk-space-rules.ts'

const MIB = 1024 * 1024
const LARGE = 100_000 * MIB

/** The stages of a disk that is filled up and emptied again, by the MiB that are free. */
function stagesAt(diskMib: number, freeMib: readonly number[]): readonly CapacityStage[] {
  let before: CapacityStage = 'ample'
  return freeMib.map((free) => {
    const measured = { freeBytes: free * MIB, diskBytes: diskMib * MIB, fileBytes: 0, storeBytes: 0 }
    before = evaluateSpace(measured, 0, before).stage
    return before
  })
}

test('the space stage moves from ample to low to full, with hysteresis on the way back', () => {
  expect(stagesAt(100_000, [600, 500, 256, 300, 385, 700, 800])).toEqual([
    ...['ample', 'low', 'full', 'full', 'low', 'low', 'ample'],
  ])
  expect(stagesAt(64, [50, 40, 32, 35, 37])).toEqual(['ample', 'low', 'full', 'full', 'low'])
})

test('a quota uses the same stages as the disk, and the tighter limit applies', () => {
  const disk = { freeBytes: LARGE, diskBytes: LARGE }
  const judged = (storeMib: number, quotaMib: number) =>
    evaluateSpace({ ...disk, fileBytes: storeMib * MIB, storeBytes: storeMib * MIB }, quotaMib * MIB, 'ample')
  expect(judged(700, 1000)).toMatchObject({ stage: 'ample' })
  expect(judged(900, 1000)).toMatchObject({ stage: 'low', limitedBy: 'quota' })
  expect(judged(1000, 1000)).toMatchObject({ stage: 'full', limitedBy: 'quota', leftBytes: 0 })
  // None, and one that would leave no room for anything.
  expect([judged(1000, 0).stage, judged(1000, -1).stage, judged(10, 1).stage]).toEqual(['ample', 'ample', 'ample'])
  const shortDisk = { freeBytes: 100 * MIB, diskBytes: LARGE, fileBytes: 900 * MIB, storeBytes: 900 * MIB }
  expect(evaluateSpace(shortDisk, 1000 * MIB, 'ample')).toMatchObject({ stage: 'full', limitedBy: 'disk' })
})

test('the reported size limit is the size at which writes are refused', () => {
  const measured = { freeBytes: 4256 * MIB, diskBytes: LARGE, fileBytes: 500 * MIB, storeBytes: 500 * MIB }
  expect(maxDatabaseBytes(measured, 0)).toBe(1500 * MIB)
  expect(maxDatabaseBytes(measured, 800 * MIB)).toBe(800 * MIB)
  expect(maxDatabaseBytes(measured, 9000 * MIB)).toBe(1500 * MIB)
})

test('the history and the log get a sixteenth of a small disk or quota', () => {
  expect(retentionShareOf(64 * MIB, 0)).toBe(4 * MIB)
  expect(retentionShareOf(LARGE, 160 * MIB)).toBe(10 * MIB)
})

test.for([
  ['all members have free space', ['ample', 'low', 'low'], false],
  ['one of three members is full', ['ample', 'full', 'ample'], false],
  ['one member is full and another is down', ['ample', 'full', undefined], true],
  ['one member is down', ['ample', 'ample', undefined], false],
  ['two of three members are full', ['full', 'out', 'ample'], true],
  ['two of four members are full', ['full', 'full', 'ample', 'ample'], true],
  ['the only member is full', ['full'], true],
] as const)('decides whether the cluster is full when %s', ([, stages, expected]) => {
  const voters = stages.map((_, at) => memberId(`${at + 1}`))
  expect(isFull(voters, (id) => stages[Number(id) - 1])).toBe(expected)
})

test.for([
  [64, 10],
  [768, 170],
  [1024, 256],
  [4096, 1280],
])('a disk of %i MiB is enough for a store of %i MiB', ([disk, store]) => {
  expect(Math.floor(diskLimitOf(disk * MIB) / MIB)).toBe(store)
  const stageAt = (bytes) =>
    evaluateSpace(
      { diskBytes: disk * MIB, freeBytes: disk * MIB - bytes, fileBytes: bytes, storeBytes: bytes },
      0,
      'ample',
    ).stage
  expect([stageAt((store - 1) * MIB), stageAt((store + 1) * MIB)]).toEqual(['low', 'full'])
})

test('garbage does not count against the quota, and triggers only one compaction', () => {
  const littered = {
    diskBytes: LARGE,
    freeBytes: LARGE,
    fileBytes: 70 * MIB,
    checkpointBytes: 60 * MIB,
    storeBytes: 9 * MIB,
  }
  expect(evaluateSpace(littered, 64 * MIB, 'ample').stage).toBe('ample')
  expect(isCompactionDue(littered, undefined, 64 * MIB, 'ample')).toBe(true)
  expect(isCompactionDue(littered, littered, 64 * MIB, 'full')).toBe(false)
  expect(isCompactionDue({ ...littered, storeBytes: 5 * MIB }, littered, 64 * MIB, 'full')).toBe(true)
})
