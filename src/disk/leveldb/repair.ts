/**
 * Small things that LevelDB does not cope with, put right before it opens the files.
 *
 * Owns: writing them so that a crash in the middle harms nothing. Leaves to others: finding them, and being certain (`verify.ts`). The caller
 * has made sure that no other process has the database open.
 */
import { open, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { CURRENT, type Mending } from './verify.ts'

/** @param folder of the database. @returns what an operator should know of it. */
export async function mend(folder: string, mending: Mending): Promise<string | undefined> {
  switch (mending.kind) {
    case 'name': {
      const fresh = join(folder, `${CURRENT}.new`)
      await writeSynced(fresh, Buffer.from(`${mending.manifest}\n`))
      await rename(fresh, join(folder, CURRENT))
      await syncFolder(folder)
      return `${CURRENT} was missing or damaged, and is written anew: of all files only ${mending.manifest} fits the others`
    }
    case 'cut': {
      const file = await open(join(folder, mending.manifest), 'r+')
      try {
        await file.truncate(mending.at)
        await file.sync()
      } finally {
        await file.close()
      }
      return undefined
    }
    case 'forget':
      await rm(join(folder, CURRENT), { force: true })
      return undefined
  }
}

/** Writes a file that a power cut does not take away, once its folder is synced too. */
export async function writeSynced(path: string, bytes: Buffer): Promise<void> {
  const file = await open(path, 'w', 0o600)
  try {
    await file.writeFile(bytes)
    await file.sync()
  } finally {
    await file.close()
  }
}

/** Makes names in `folder` as lasting as the files behind them. */
export async function syncFolder(folder: string): Promise<void> {
  const file = await open(folder)
  try {
    await file.sync()
  } finally {
    await file.close()
  }
}
