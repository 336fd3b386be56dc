/** Runs the disk contract tests on real files and on in-memory files. */
import { Database } from '../../src/disk/database.ts'
import { MemoryFiles } from '../support/memory-files.ts'
import { scratchDir } from '../support/scratch.ts'
import { diskContract } from './disk.ts'

diskContract('on true files', async () => {
  const directory = await scratchDir()
  return () => Database.open(directory)
})

diskContract('on files in memory', async () => {
  const files = new MemoryFiles()
  return () => files.open()
})
