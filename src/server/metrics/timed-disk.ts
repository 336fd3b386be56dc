/**
 * Wraps a `Disk` to measure the duration of synced log writes, of which there is one per replica iteration.
 */
import type { Disk } from '../../replica/disk.ts'

/** @param onSynced Receives the duration in milliseconds of each successful synced write. */
export function timedDisk(disk: Disk, onSynced: (ms: number) => void): Disk {
  return {
    get metadata() {
      return disk.metadata
    },
    write: (write, sync) => {
      if (!sync) return disk.write(write, sync)
      const startMs = performance.now()
      return disk.write(write, sync).then(() => onSynced(performance.now() - startMs))
    },
    checkpoint: (checkpoint) => disk.checkpoint(checkpoint),
    stage: (keepsHistory) => disk.stage(keepsHistory),
    pinHistory: () => disk.pinHistory(),
    rotateLog: () => disk.rotateLog(),
  }
}
