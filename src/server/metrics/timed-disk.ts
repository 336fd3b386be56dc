/**
 * A disk whose writes to the log are timed.
 *
 * Owns: asking the clock around a write that is waited for, once a turn. Changes nothing else.
 */
import type { Disk } from '../../replica/disk.ts'

/** @param synced Told how long each synced write took, milliseconds; not when it failed. */
export function timedDisk(disk: Disk, synced: (ms: number) => void): Disk {
  return {
    get metadata() {
      return disk.metadata
    },
    write: (write, sync) => {
      if (!sync) return disk.write(write, sync)
      const startMs = performance.now()
      return disk.write(write, sync).then(() => synced(performance.now() - startMs))
    },
    checkpoint: (checkpoint) => disk.checkpoint(checkpoint),
    stage: (keepsHistory) => disk.stage(keepsHistory),
    pinHistory: () => disk.pinHistory(),
    rotateLog: () => disk.rotateLog(),
  }
}
