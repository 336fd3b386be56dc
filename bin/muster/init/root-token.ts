/** Passes a new token of root on to the members' folders, from which a restore takes it. */
import { existsSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { readTextFile } from '../../../src/platform/text-file.ts'
import { FOLDER_FILE } from '../../../src/server/config/config-file.ts'
import { FolderFile } from '../../../src/server/config/member-folder.ts'
import { say } from '../cli/exit.ts'
import { AdminFolder, CONNECTION_FILE, RECORD_FILE } from './admin-folder.ts'
import { Changes } from './changes.ts'
import { edited } from './description.ts'
import { ADMIN } from './seats.ts'

/** Does nothing unless `file` is the connection file of an administrator's folder. The token is saved by now, so a failure is only told. */
export async function passOnRootToken(file: string): Promise<void> {
  const directory = dirname(dirname(resolve(file)))
  if (resolve(file) !== join(directory, ADMIN, CONNECTION_FILE) || !existsSync(join(directory, ADMIN, RECORD_FILE)))
    return
  try {
    const admin = AdminFolder.open(directory)
    const [changes, token] = [new Changes(), admin.noteRootToken()]
    for (const folder of admin.record.seats.map((seat) => admin.folderOf(seat))) {
      const path = join(folder, FOLDER_FILE)
      if (!existsSync(path)) continue
      const text = edited(readTextFile(path), ['initial-root-token-hash'], token.hash)
      await changes.set(path, edited(text, ['initial-cluster-state'], 'existing'))
      await changes.setJson(join(folder, FolderFile.rootToken), token)
    }
    await admin.save(changes)
    say("copy the members' folders to their machines again, so that this token works after a restore")
  } catch (error) {
    say(`run muster init, so that this token works after a restore: ${(error as Error).message}`)
  }
}
