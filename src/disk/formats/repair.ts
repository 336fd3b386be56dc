/**
 * Small things that LevelDB does not cope with, put right before it opens the files.
 *
 * Owns: writing them so that a crash in the middle harms nothing. Leaves to others: finding them, and being certain (`../leveldb/verify.ts`). The caller
 * has made sure that no other process has the database open.
 */
import { open, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { syncFolder } from '../../platform/sync-folder.ts'
import { CURRENT, type Mending } from '../leveldb/verify.ts'

/** @param folder of the database. */
export async function mend(folder: string, mending: Mending): Promise<void> {
  switch (mending.kind) {
    case 'name': {
      const fresh = join(folder, `${CURRENT}.new`)
      await writeFile(fresh, `${mending.manifest}\n`, { mode: 0o600, flush: true })
      await rename(fresh, join(folder, CURRENT))
      await syncFolder(folder)
      return
    }
    case 'cut': {
      const file = await open(join(folder, mending.manifest), 'r+')
      try {
        await file.truncate(mending.at)
        await file.sync()
      } finally {
        await file.close()
      }
      return
    }
    case 'forget':
      await rm(join(folder, CURRENT), { force: true })
      return
  }
}
