/**
 * Tests that a member monitors its free disk space, and compacts the database to reclaim deleted data. The disk is a fake, so the tests
 * need neither root nor a full disk.
 */
import { expect, test, vi } from 'vitest'
import type { DiskSpace } from '../../../src/disk/usage.ts'
import { Alarms } from '../../../src/replica/health/alarms.ts'
import { DiskSpaceMonitor } from '../../../src/server/health/disk-space.ts'
import { SILENT } from '../../replica/builders.ts'
import { eventually } from '../../support/eventually.ts'
import { command, StoreRig } from '../../support/store-rig.ts'

const GIB = 1024 ** 3
const MIB = 1024 ** 2

class FakeDisk {
  writtenBytes = 0
  storeBytes = 0
  /** What compaction gives back. */
  garbageBytes = 0
  compactions = 0
  checkpoints = 0
  changedRowBytes = 0
  removedBytes = 0
  room = async (): Promise<DiskSpace> => ({ freeBytes: 2 * GIB - this.storeBytes, totalBytes: 2 * GIB })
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
  const watch = new DiskSpaceMonitor({
    ...{ disk, measureDiskSpace: disk.room, log: SILENT, quotaBytes: 0, eventHistoryBytes: 64 * MIB },
    replica: {
      alarms,
      store: { tree: disk, unsavedBytes: 0, unsavedEvents: () => [], purges: [] },
      requestCheckpoint: (done) => {
        disk.checkpoints += 1
        done()
      },
    },
    onChange: () => void stages.push(watch.stage),
  })
  return { watch, alarms, stages }
}

test('measures free space again as writes use it up, without waiting for the poll interval', async () => {
  const disk = new FakeDisk()
  const { watch, alarms, stages } = watchOver(disk)
  await watch.poll()
  expect(watch.databaseBytesMax).toBe(Math.floor((2 * GIB - 256 * MIB) / 3))
  while (watch.stage !== 'full') {
    disk.write(8 * MIB)
    watch.onWritten()
    // The look is under way for some turns of the loop.
    await new Promise(setImmediate)
    expect(disk.storeBytes).toBeLessThan(620 * MIB)
  }
  expect(stages).toEqual(['ample', 'low', 'full'])
  expect(alarms.list()).toMatchObject([{ code: 'MUSTER_LOW_SPACE', isWarning: true }])
})

test('compaction reclaims the space of deleted keys, and the low-space warning clears', async () => {
  const disk = new FakeDisk()
  const { watch, alarms } = watchOver(disk)
  disk.write(600 * MIB)
  await watch.poll()
  expect(watch.stage).toBe('full')
  await eventually('the first compaction', () => disk.compactions === 1)
  disk.garbageBytes = 300 * MIB
  disk.write(1000)
  await eventually('room again', async () => {
    await watch.poll()
    return watch.stage === 'ample'
  })
  expect(alarms.list()).toEqual([])
  // With ample room nothing is written anew.
  const { compactions } = disk
  disk.write(MIB)
  await watch.poll()
  expect(disk.compactions).toBe(compactions)
})

test('a compaction waits for a checkpoint after deletes, but not after overwrites', async () => {
  const disk = new FakeDisk()
  const { watch } = watchOver(disk)
  const compacted = (count: number) =>
    eventually(`compaction ${count}`, async () => {
      await watch.poll()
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

test('temporary disk use while tables are rewritten does not count as low space', async () => {
  const disk = new FakeDisk()
  const { watch } = watchOver(disk)
  disk.write(400 * MIB)
  await watch.poll()
  const { room } = disk
  disk.room = async () => ({ ...(await room()), freeBytes: 100 * MIB })
  await watch.poll()
  expect(watch.stage).toBe('ample')
})

/** A saved store of 10 MiB on a disk of 64 MiB, on which no compaction fits. */
function watchSmallDisk() {
  const rig = new StoreRig()
  for (let at = 0; at < 10; at++) rig.do(command.set(`/${at}`, 'x'.repeat(MIB)))
  rig.store.captureCheckpoint().markSaved()
  const disk = {
    freeMib: 40,
    lacksSpace: false,
    writtenBytes: 0,
    sizes: async () => ({ fileBytes: 18 * MIB, checkpointBytes: 10 * MIB }),
    compact: async () => false,
  }
  const alarms = new Alarms(SILENT)
  const watch = new DiskSpaceMonitor({
    disk,
    measureDiskSpace: async () => ({ freeBytes: disk.freeMib * MIB, totalBytes: 64 * MIB }),
    replica: { alarms, store: rig.store, requestCheckpoint: (done) => done() },
    log: SILENT,
    quotaBytes: 0,
    eventHistoryBytes: 64 * MIB,
    onChange() {},
  })
  const stateAt = async (freeMib: number): Promise<string> => {
    disk.freeMib = freeMib
    await eventually('a measurement', async () => {
      const sizes = vi.spyOn(disk, 'sizes')
      sizes.mockClear()
      await watch.poll()
      return sizes.mock.calls.length > 0
    })
    return `${watch.allowance} ${watch.checkpointCapacity()}`
  }
  return { rig, alarms, watch, stateAt }
}

test('writes stop when another program fills the disk, and checkpoints stop when no compaction fits', async () => {
  const { watch, stateAt } = watchSmallDisk()
  expect(watch.checkpointCapacity(), 'before the first measurement').toBe('none')
  expect(await stateAt(40)).toBe('all enough')
  expect(await stateAt(13)).toBe('small enough')
  expect(watch.stage).toBe('out')
  expect(await stateAt(9)).toBe('deletes none')
  expect(await stateAt(40)).toBe('all enough')
})

test('a burst of writes cannot overrun the disk between two measurements', async () => {
  const { watch, stateAt } = watchSmallDisk()
  await stateAt(20)
  expect([1, 2, 3].map(() => watch.tryClaim(MIB, true))).toEqual([true, true, false])
  expect([10, 10].map((mib) => watch.tryClaim(mib * MIB, false))).toEqual([true, false])
  await stateAt(20)
  expect(watch.tryClaim(MIB, true)).toBe(true)
})

test('discards the event history only if most keys were deleted and the checkpoint does not fit otherwise', async () => {
  const { rig, stateAt } = watchSmallDisk()
  for (let at = 0; at < 4; at++) rig.do(command.remove(`/${at}`))
  expect(await stateAt(9)).toBe('deletes none')
  for (let at = 4; at < 7; at++) rig.do(command.remove(`/${at}`))
  expect(await stateAt(9)).toBe('deletes keysOnly')
  expect(await stateAt(3)).toBe('deletes none')
  expect(await stateAt(13.5)).toBe('deletes rewrite')
})

test('writes to the saved tables only if a merge that copies the deleted keys fits', async () => {
  const { rig, stateAt } = watchSmallDisk()
  for (let at = 0; at < 9; at++) rig.do(command.remove(`/${at}`))
  expect(await stateAt(10.5)).toBe('deletes rewrite')
  expect(await stateAt(17.5)).toBe('deletes enough')
})

test('after a purge, a checkpoint waits until a copy of the history fits too', async () => {
  const { rig, watch, stateAt } = watchSmallDisk()
  expect(await stateAt(13)).toBe('small enough')
  rig.do({ kind: 'purge', key: '/0' })
  expect([watch.checkpointCapacity('purge'), watch.lacksSpaceForSnapshot], 'not measured yet').toEqual(['none', false])
  expect(await stateAt(13)).toBe('deletes none')
  expect([watch.checkpointCapacity('purge'), watch.lacksSpaceForSnapshot]).toEqual(['none', true])
  await stateAt(19)
  expect([watch.checkpointCapacity('purge'), watch.lacksSpaceForSnapshot]).toEqual(['enough', false])
})

test('a member that stops attempts a repair that does not seem to fit, unless it only erases a purge', async () => {
  const { rig, watch, stateAt } = watchSmallDisk()
  const stopping = new AbortController()
  watch.start(stopping.signal)
  await stateAt(3)
  expect(watch.checkpointCapacity('damage')).toBe('none')
  stopping.abort()
  expect([watch.checkpointCapacity('damage'), watch.checkpointCapacity()]).toEqual(['enough', 'none'])
  rig.do({ kind: 'purge', key: '/0' })
  expect([watch.checkpointCapacity('damage'), watch.checkpointCapacity('purge')]).toEqual(['enough', 'none'])
})

test.each([
  ['damage', true],
  ['purge', false],
] as const)('while a repair after %s waits for room, the warning advises a snapshot: %s', async (reason, advises) => {
  const { alarms, watch, stateAt } = watchSmallDisk()
  await stateAt(3)
  watch.checkpointCapacity(reason)
  await watch.poll()
  const [{ text }] = alarms.list()
  expect([text.includes('no room for a second copy'), text.includes('snapshot save')]).toEqual([true, advises])
})
