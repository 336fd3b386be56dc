/**
 * Records the hash of root's new token in the folders that `muster init` wrote for the members (`record.seats`), where a restore reads it.
 */
import { existsSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { ADMIN_FOLDER } from '../../../src/client/cluster/new-member.ts'
import { readTextFile } from '../../../src/platform/text-file.ts'
import { FOLDER_CONFIG_FILE } from '../../../src/server/config/config-file.ts'
import { FolderFile } from '../../../src/server/config/member-folder.ts'
import { printNotice } from '../cli/exit.ts'
import { AdminFolder, CONNECTION_FILE, RECORD_FILE } from './admin-folder.ts'
import { setYamlValue } from './cluster-description.ts'
import { PendingFiles } from './pending-files.ts'

/** Does nothing unless `file` is the connection file of an `admin` folder. The token is already saved, so a failure only prints a message. */
export async function propagateRootToken(file: string): Promise<void> {
  const directory = dirname(dirname(resolve(file)))
  if (
    resolve(file) !== join(directory, ADMIN_FOLDER, CONNECTION_FILE) ||
    !existsSync(join(directory, ADMIN_FOLDER, RECORD_FILE))
  )
    return
  try {
    const adminFolder = AdminFolder.open(directory)
    const changes = new PendingFiles()
    const token = adminFolder.recordRootToken()
    for (const folder of adminFolder.record.seats.map((spec) => adminFolder.memberFolder(spec))) {
      const path = join(folder, FOLDER_CONFIG_FILE)
      if (!existsSync(path)) continue
      const text = setYamlValue(readTextFile(path), ['initial-root-token-hash'], token.hash)
      await changes.set(path, setYamlValue(text, ['initial-cluster-state'], 'existing'))
      await changes.setJson(join(folder, FolderFile.rootToken), token)
    }
    await adminFolder.save(changes)
    printNotice("copy the members' folders to their machines again, so that this token works after a restore")
  } catch (error) {
    printNotice(`run muster init, so that this token works after a restore: ${(error as Error).message}`)
  }
}
