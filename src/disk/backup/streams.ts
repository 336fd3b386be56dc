/**
 * Names that stand for a stream of bytes and not for a file.
 *
 * Owns: telling them apart. Imports nothing of ours, so that a command can ask without loading the store.
 */
import { statSync } from 'node:fs'
import { resolve } from 'node:path'

/** In the place of a file's name: standard input or output. */
export const STANDARD_STREAM = '-'

const STDOUT_PATH = /^\/(dev\/stdout|(dev|proc\/self)\/fd\/1)$/
/** Links to what this process has open. That may be a regular file, but a rename would replace the link. */
const DESCRIPTOR_PATH = /^\/(dev\/stderr|(dev|proc\/self)\/fd\/\d+)$/

/** Whether `place` names standard output. */
export function isStandardOutput(place: string): boolean {
  return place === STANDARD_STREAM || STDOUT_PATH.test(resolve(place))
}

/** Whether `place` has to be written as it is, and must not be replaced by a file. */
export function isStream(place: string): boolean {
  if (isStandardOutput(place) || DESCRIPTOR_PATH.test(resolve(place))) return true
  const found = statSync(place, { throwIfNoEntry: false })
  return found !== undefined && !found.isFile() && !found.isDirectory()
}
