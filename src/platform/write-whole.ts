/** Replaces a small file so that others see the old one or the new one, whole, also after a power cut. */
import { open, rename, rm, stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { syncFolder } from './sync-folder.ts'

/** The file keeps its owner: root may renew what only a service's user can read. */
export async function writeWhole(path: string, text: string, mode: number): Promise<void> {
  const passing = `${path}.new`
  const old = await stat(path).catch(() => undefined)
  // Not through whatever lies there: it may be a link, or open in another process.
  await rm(passing, { force: true })
  const handle = await open(passing, 'wx', mode)
  try {
    if (old !== undefined && process.getuid?.() === 0) await handle.chown(old.uid, old.gid)
    await handle.chmod(mode)
    await handle.writeFile(text)
    await handle.sync()
  } finally {
    await handle.close()
  }
  await rename(passing, path)
  await syncFolder(dirname(path))
}
