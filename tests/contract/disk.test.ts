/** The disk's contract, on LevelDB, on the fake, and on the disk of the simulator. */
import { onTestFinished } from 'vitest'
import { Database } from '../../src/disk/database.ts'
import type { Disk } from '../../src/store/ports.ts'
import { SimDisk } from '../sim/disk.ts'
import { Prng } from '../sim/prng.ts'
import { FakeDisk } from '../support/fake-disk.ts'
import { scratchDir } from '../support/scratch.ts'
import { diskContract } from './disk.ts'

diskContract('LevelDB', async (): Promise<Disk> => {
  const disk = await Database.open(await scratchDir())
  onTestFinished(() => disk.close())
  return disk
})

diskContract('the fake', async (): Promise<Disk> => new FakeDisk())

diskContract('that of the simulator', async (): Promise<Disk> => {
  // Time passes while somebody waits.
  const timeline = { nowMs: 0, in: (_delayMs: number, run: () => void) => void setImmediate(run) }
  const disk = new SimDisk({ timeline, random: new Prng(1), latencyMs: () => 1 })
  return disk.port({ isOver: false, run: (act) => act() })
})
