/** A member watches its room as it is used up, and has the database give back what was deleted. The disk is a fake: no root, no real full disk. */
import { expect, onTestFinished, test } from 'vitest'
import type { Room } from '../../../src/disk/usage.ts'
import { Alarms } from '../../../src/replica/health/alarms.ts'
import { SpaceWatch } from '../../../src/server/health/disk-space.ts'
import { SILENT } from '../../replica/builders.ts'
import { eventually } from '../../support/eventually.ts'

const GIB = 1024 ** 3
const MIB = 1024 ** 2

class FakeDisk {
  writtenBytes = 0
  storeBytes = 0
  /** What compaction gives back. */
  garbageBytes = 0
  compactions = 0
  checkpoints = 0
  room = async (): Promise<Room> => ({ freeBytes: 2 * GIB - this.storeBytes, allBytes: 2 * GIB })
  sizes = async () => ({ fileBytes: this.storeBytes, checkpointBytes: this.storeBytes })
  compact = async (): Promise<boolean> => {
    this.compactions += 1
    this.storeBytes -= this.garbageBytes
    this.garbageBytes = 0
    return true
  }

  /** Of the keys. */
  get bytes(): number {
    return this.storeBytes - this.garbageBytes
  }

  write(bytes: number): void {
    this.writtenBytes += bytes
    this.storeBytes += bytes
  }
}

function watchOver(disk: FakeDisk) {
  const alarms = new Alarms(SILENT)
  const stages: string[] = []
  const watch = new SpaceWatch({
    ...{ disk, room: disk.room, log: SILENT, quotaBytes: 0 },
    replica: {
      alarms,
      store: { tree: disk },
      requestCheckpoint: (done) => {
        disk.checkpoints += 1
        done()
      },
    },
    changed: () => void stages.push(watch.stage),
  })
  onTestFinished(() => watch.end())
  return { watch, alarms, stages }
}

test('it looks again as writes use up what is left, and not only when time has passed', async () => {
  const disk = new FakeDisk()
  const { watch, alarms, stages } = watchOver(disk)
  await watch.look()
  expect(watch.boundBytes).toBe(Math.floor((2 * GIB - 256 * MIB) / 3))
  while (watch.stage !== 'full') {
    disk.write(8 * MIB)
    watch.written()
    // The look is under way for some turns of the loop.
    await new Promise(setImmediate)
    expect(disk.storeBytes).toBeLessThan(620 * MIB)
  }
  expect(stages).toEqual(['ample', 'low', 'full'])
  expect(alarms.list()).toMatchObject([{ code: 'MUSTER_LOW_SPACE', isWarning: true }])
})

test('deleted keys give their room back, and the warning ends by itself', async () => {
  const disk = new FakeDisk()
  const { watch, alarms } = watchOver(disk)
  disk.write(600 * MIB)
  await watch.look()
  expect(watch.stage).toBe('full')
  await eventually('the first compaction', () => disk.compactions === 1)
  disk.garbageBytes = 300 * MIB
  disk.write(1000)
  await eventually('room again', async () => {
    await watch.look()
    return watch.stage === 'ample'
  })
  expect(alarms.list()).toEqual([])
  // With ample room nothing is written anew.
  const { compactions } = disk
  disk.write(MIB)
  await watch.look()
  expect(disk.compactions).toBe(compactions)
})

test('a compaction waits for a checkpoint after deletes, but not after overwrites', async () => {
  const disk = new FakeDisk()
  const { watch } = watchOver(disk)
  const compacted = (count: number) =>
    eventually(`compaction ${count}`, async () => {
      await watch.look()
      return disk.compactions === count
    })
  disk.write(590 * MIB)
  await compacted(1)
  const { checkpoints } = disk
  disk.write(200 * MIB)
  disk.garbageBytes = 200 * MIB
  await compacted(2)
  expect(disk.checkpoints).toBe(checkpoints)
  disk.garbageBytes = 100 * MIB
  await compacted(3)
  expect(disk.checkpoints).toBe(checkpoints + 1)
})

test('tables that are written anew before the old ones go are no shortage', async () => {
  const disk = new FakeDisk()
  const { watch } = watchOver(disk)
  disk.write(400 * MIB)
  await watch.look()
  const { room } = disk
  disk.room = async () => ({ ...(await room()), freeBytes: 100 * MIB })
  await watch.look()
  expect(watch.stage).toBe('ample')
})
