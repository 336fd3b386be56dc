/** Syncs a folder, so that its directory entries survive a power cut. */
import { open } from 'node:fs/promises'

/** Windows cannot sync a folder, and fails with one of these codes. NTFS keeps directory entries in its own journal. */
const UNSUPPORTED: ReadonlySet<unknown> = new Set(['EPERM', 'EISDIR'])

/** @param platform for tests. */
export async function syncFolder(path: string, platform = process.platform): Promise<void> {
  try {
    const folder = await open(path, 'r')
    try {
      await folder.sync()
    } finally {
      await folder.close()
    }
  } catch (error) {
    if (platform !== 'win32' || !UNSUPPORTED.has((error as NodeJS.ErrnoException).code)) throw error
  }
}
