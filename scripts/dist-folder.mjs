/**
 * A folder of `dist/` that is made again when its sources change.
 *
 * Owns: whether it is current, and that nobody sees half of it. Several processes may make it at once.
 */
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import process from 'node:process'
import { fileURLToPath } from 'node:url'

export const root = dirname(dirname(fileURLToPath(import.meta.url)))

/** With its subfolders, whose times change when a file is deleted. @param {string} folder from the root */
export function pathsIn(folder) {
  const names = readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
  return names.map((name) => join(root, folder, name)).sort()
}

/** @param {string} made @param {string[]} sources The build scripts and the dependencies always count too. */
export function isNewer(made, sources) {
  if (!existsSync(made)) return false
  const { mtimeMs } = statSync(made)
  const all = [...sources, ...pathsIn('scripts'), join(root, 'package-lock.json')]
  return all.every((file) => existsSync(file) && statSync(file).mtimeMs < mtimeMs)
}

/** @param {string} made @param {(folder: string) => Promise<void>} fill */
export async function replaceFolder(made, fill) {
  // Not mkdtemp: no other user could read its folder.
  const folder = `${made}-${process.pid}`
  mkdirSync(folder, { recursive: true })
  try {
    await fill(folder)
    rmSync(made, { recursive: true, force: true })
    try {
      renameSync(folder, made)
    } catch (error) {
      // Another process was faster; what it made is the same.
      if (!existsSync(made)) throw error
    }
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}
