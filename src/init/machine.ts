/** The inputs and effects of a plan that come from this machine: its files, its clock and its random numbers. */
import { randomBytes, randomUUID } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { mkdir, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { newToken } from '../auth/token-text.ts'
import { replaceFile, undefinedIfMissing } from '../platform/replace-file.ts'
import { readBytes } from '../platform/text-file.ts'
import { loadConfig } from '../server/config/load.ts'
import type { Effects } from './apply.ts'
import { authorityIn, certificatesIn, isUpToDate, newCa } from './certificate-authority.ts'
import { folderExistsError } from './plan/admin-folder.ts'
import { DESCRIPTION_FILE, withErrorContext } from './plan/cluster-description.ts'
import { FileMode } from './plan/draft.ts'
import type { Files, FreshValues, Parsers } from './plan/inputs.ts'

const GENERATION_ID_BYTES = 8

export const DISK: Files = {
  read: (path) => unlessMissing(path, () => readBytes(path)),
  namesIn: (folder) => unlessMissing(folder, () => readdirSync(folder)),
}

export const PARSERS: Parsers = {
  certificatesIn,
  authorityIn,
  isUpToDate,
  optionsProblem(text) {
    const loaded = loadConfig(['--config-file', DESCRIPTION_FILE], {}, () => text)
    return 'exit' in loaded
      ? loaded.exit.stderr?.split('\n')[0]
      : loaded.warnings.find((one) => one.startsWith('unrecognized'))
  },
}

export async function drawFreshValues(): Promise<FreshValues> {
  return {
    nowMs: Date.now(),
    generationId: randomBytes(GENERATION_ID_BYTES).toString('hex'),
    clusterToken: randomUUID(),
    rootToken: newToken(),
    cas: { ca: await newCa('ca'), 'peer-ca': await newCa('peer-ca') },
  }
}

export const changeFile: Effects['changeFile'] = async (action) => {
  const { path } = action
  if (action.kind === 'delete') return rm(path, { force: true })
  if (action.kind === 'write') {
    await makeFolder(dirname(path))
    return replaceFile(path, action.text, { mode: action.mode, isInternal: action.isInternal === true })
  }
  if (!(await makeFolder(path))) throw folderExistsError(path)
}

/** Returns false if the folder already existed. */
async function makeFolder(path: string): Promise<boolean> {
  if ((await mkdir(path, { recursive: true, mode: FileMode.folder })) === undefined) return false
  // The folder holds private keys, and is often created inside a Git repository.
  await replaceFile(join(path, '.gitignore'), '*\n', { mode: FileMode.public })
  return true
}

function unlessMissing<T>(path: string, read: () => T): T | undefined {
  return withErrorContext(`cannot read ${path}`, () => {
    try {
      return read()
    } catch (error) {
      return undefinedIfMissing(error)
    }
  })
}
