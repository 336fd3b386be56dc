/**
 * Recognizes paths that refer to a stream, such as a pipe or standard output, instead of a regular file.
 *
 * Imports no other muster module, so that a command can use it without loading the store.
 */
import { statSync } from 'node:fs'
import { resolve } from 'node:path'

/** The file name that stands for standard input or output. */
export const STANDARD_STREAM = '-'

const STDOUT_PATH = /^\/(dev\/stdout|(dev|proc\/self)\/fd\/1)$/
/** Links to this process's file descriptors. One may point to a regular file, but a rename would replace the link. */
const DESCRIPTOR_PATH = /^\/(dev\/stderr|(dev|proc\/self)\/fd\/\d+)$/

/** Whether `target` names standard output. */
export function isStandardOutput(target: string): boolean {
  return target === STANDARD_STREAM || STDOUT_PATH.test(resolve(target))
}

/** Whether `target` must be written directly, and not be replaced by a renamed file. */
export function isStream(target: string): boolean {
  if (isStandardOutput(target) || DESCRIPTOR_PATH.test(resolve(target))) return true
  const found = statSync(target, { throwIfNoEntry: false })
  return found !== undefined && !found.isFile() && !found.isDirectory()
}
