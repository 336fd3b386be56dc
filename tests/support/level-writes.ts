/** Stands between a database and LevelDB, whichever of its two kinds of batch it writes. */
import { Level } from 'level'
import { onTestFinished, vi } from 'vitest'
import type { LevelBatch, LevelDb } from '../../src/disk/level-types.ts'

/** `around` gets every write from now on until the test ends, except through chained batches that were made before. */
export function aroundLevelWrites(around: (write: () => Promise<void>, sync: boolean) => Promise<void>): void {
  const level = Level.prototype as LevelDb
  const { _batch, _chainedBatch } = level
  const whole = vi.spyOn(level, '_batch').mockImplementation(function (this: LevelDb, rows, options) {
    return around(() => _batch.call(this, rows, options), options.sync)
  })
  const chained = vi.spyOn(level, '_chainedBatch').mockImplementation(function (this: LevelDb) {
    const batch: LevelBatch = _chainedBatch.call(this)
    const write = batch._write.bind(batch)
    batch._write = (options) => around(() => write(options), options.sync)
    return batch
  })
  onTestFinished(() => {
    whole.mockRestore()
    chained.mockRestore()
  })
}
