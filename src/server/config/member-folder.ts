/**
 * Reads a member's folder from `muster init`, and the copy of it that the member keeps in its data directory. `src/member-folder/` defines
 * the files.
 */
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import * as v from 'valibot'
import {
  type Folder,
  type FolderRefusal,
  inspectFolder,
  type PairCheck,
  refusalOf,
} from '../../member-folder/acceptance.ts'
import { FolderFile, type RootToken } from '../../member-folder/files.ts'
import { BOOTSTRAP_MARKER } from '../../member-folder/marker.ts'
import { messageOf } from '../../platform/coded-error.ts'
import { MODE_PRIVATE, replaceFile, undefinedIfMissing } from '../../platform/replace-file.ts'
import { recordOf, tryParseJson } from '../../platform/schema.ts'
import { decodeText, readBytesAsync, readTextFile } from '../../platform/text-file.ts'
import type { Config } from './config.ts'

/** A dot file, so that it outlasts data that are moved away for a restore, and older releases ignore it. */
export const KEPT_FOLDER_FILE = '.folder.json'
const KEPT_FOLDER = v.object({ dataClusterId: v.string(), files: recordOf(v.string(), v.string()) })

/** The folder that a member accepted last. */
export interface KeptFolder extends Folder {
  /** The cluster id of the data that it was used with. */
  readonly dataClusterId: string
}

type ReadFile = (path: string) => string

/** Undefined if there is none that can be read. The member then takes its folder as it is. */
export function readKeptFolder(dataDir: string, readFile: ReadFile = readTextFile): KeptFolder | undefined {
  try {
    const kept = tryParseJson(KEPT_FOLDER, readFile(join(dataDir, KEPT_FOLDER_FILE)))
    return kept && { ...inspectFolder(kept.files), dataClusterId: kept.dataClusterId }
  } catch {
    return undefined
  }
}

export function writeKeptFolder(dataDir: string, { dataClusterId, files }: KeptFolder): Promise<void> {
  return writeForMember(dataDir, KEPT_FOLDER_FILE, JSON.stringify({ dataClusterId, files }), MODE_PRIVATE)
}

/** Reads the folder, and compares it with `kept`. Without a refusal, the member may use `offered`. */
export function examineFolder(
  folder: string,
  kept: Folder | undefined,
  isSigned: PairCheck = () => true,
  readFile: ReadFile = readTextFile,
): { readonly offered?: Folder; readonly refusal: FolderRefusal | undefined } {
  const files: Record<string, string> = {}
  let name: string = FolderFile.options
  try {
    for (name of Object.values(FolderFile)) {
      try {
        files[name] = readFile(join(folder, name))
      } catch (error) {
        undefinedIfMissing(error)
      }
    }
    name = FolderFile.options
    const offered = inspectFolder(files)
    return { offered, refusal: refusalOf(offered, kept ?? offered, isSigned) }
  } catch (error) {
    const reason = `cannot read ${name}: ${messageOf(error)}. Mend that file, or copy the folder again`
    return { refusal: { isForeign: false, reason } }
  }
}

/** Whether a start falls back on the kept folder. A foreign folder is left to the check of the data (`start/folder-check.ts`). */
export function startsFromKept(refusal: FolderRefusal | undefined): boolean {
  return refusal?.isForeign === false
}

/** @throws RangeError */
export async function readRootToken({ folder, initialRootTokenHash }: Config): Promise<RootToken> {
  const path = join(folder ?? '', FolderFile.rootToken)
  const bytes = folder === undefined ? undefined : await readBytesAsync(path).catch(undefinedIfMissing)
  if (bytes === undefined) return { hash: initialRootTokenHash, sinceMs: 0 }
  try {
    const { hash, sinceMs } = JSON.parse(decodeText(bytes)) as RootToken
    if (/^[0-9a-f]{64}$/.test(hash) && Number.isSafeInteger(sinceMs)) return { hash, sinceMs }
  } catch {
    // Reported below.
  }
  throw new RangeError(`${path} is damaged: run muster init, and copy the folder again`)
}

/** The token of the cluster that was last bootstrapped from this folder, which may have been overwritten since. */
export async function readBootstrapMarker({ folder }: Config): Promise<string | undefined> {
  if (folder === undefined) return undefined
  return (await readBytesAsync(join(folder, BOOTSTRAP_MARKER)).catch(undefinedIfMissing))?.toString().trim()
}

/** Whether this folder's cluster has been bootstrapped before. */
export async function isBootstrapped(config: Config): Promise<boolean> {
  return (await readBootstrapMarker(config)) === config.initialClusterToken
}

/** Returns false if the marker cannot be written, as on a read-only mount. */
export async function markBootstrapped(config: Config): Promise<boolean> {
  const { folder, initialClusterToken } = config
  if (folder === undefined) return false
  try {
    if (await isBootstrapped(config)) return true
    await writeForMember(folder, BOOTSTRAP_MARKER, `${initialClusterToken}\n`, 0o644)
    return true
  } catch {
    return false
  }
}

/** The file gets the directory's owner, since root may run a restore on behalf of the member's user. */
async function writeForMember(directory: string, name: string, text: string, mode: number): Promise<void> {
  const { uid, gid } = await stat(directory)
  await replaceFile(join(directory, name), text, { isInternal: true, permissions: { mode, uid, gid } })
}
