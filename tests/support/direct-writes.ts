/** Whether scratch folders can be written past the page cache. Where they cannot, a database has no ring, and its tests are skipped. */
import { constants } from 'node:fs'
import { open, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { makeScratchDir } from './scratch.ts'

export async function hasDirectWrites(): Promise<boolean> {
  if (process.platform !== 'linux') return false
  const folder = await makeScratchDir()
  try {
    const file = await open(join(folder, 'probe'), constants.O_CREAT | constants.O_RDWR | constants.O_DIRECT)
    await file.close()
    return true
  } catch {
    return false
  } finally {
    await rm(folder, { recursive: true })
  }
}
