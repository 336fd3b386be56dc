/**
 * Applies small, crash-safe repairs that LevelDB cannot make itself, before it opens the files.
 *
 * `../leveldb/verify.ts` determines which repairs are needed. The caller must ensure that no other process has the database open.
 */
import { open, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { syncFolder } from '../../platform/sync-folder.ts'
import { CURRENT, type DbRepair } from '../leveldb/verify.ts'

/** @param folder The database's folder. */
export async function applyRepair(folder: string, repair: DbRepair): Promise<void> {
  switch (repair.kind) {
    case 'writeCurrent': {
      const fresh = join(folder, `${CURRENT}.new`)
      await writeFile(fresh, `${repair.manifest}\n`, { mode: 0o600, flush: true })
      await rename(fresh, join(folder, CURRENT))
      await syncFolder(folder)
      return
    }
    case 'truncateManifest': {
      const file = await open(join(folder, repair.manifest), 'r+')
      try {
        await file.truncate(repair.at)
        await file.sync()
      } finally {
        await file.close()
      }
      return
    }
    case 'deleteCurrent':
      await rm(join(folder, CURRENT), { force: true })
      return
  }
}
