/** Makes the names in a folder as lasting as the files behind them. */
import { open } from 'node:fs/promises'

/** Windows has no such call, and answers with one of these. NTFS keeps names in its own journal. */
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
