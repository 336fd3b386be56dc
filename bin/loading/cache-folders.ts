/**
 * Where compiled code is kept for the next start.
 *
 * Owns: the folders. What lies there is run, so nobody else may be able to write it. Without such a folder starts are slower, and nothing
 * else.
 */
import { lstatSync, mkdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import process from 'node:process'

const RIGHTS_OF_OTHERS = 0o077

/** Undefined: nothing is kept. */
export function toolCacheFolder(): string | undefined {
  return unlessChosen(userCacheFolder)
}

/** Undefined for a user without a home. */
export function userCacheFolder(): string | undefined {
  const { XDG_CACHE_HOME, HOME } = process.env
  const caches = XDG_CACHE_HOME || (HOME && join(HOME, '.cache'))
  return caches ? join(caches, 'muster') : undefined
}

/** A server's user often has no home, or has its data directory for one. So this is a private folder among the temporary files. */
export function serverCacheFolder(): string | undefined {
  return unlessChosen(privateFolder)
}

/** The two variables of Node.js come first. */
function unlessChosen(usual: () => string | undefined): string | undefined {
  const { NODE_COMPILE_CACHE, NODE_DISABLE_COMPILE_CACHE } = process.env
  return NODE_DISABLE_COMPILE_CACHE === undefined ? NODE_COMPILE_CACHE || usual() : undefined
}

function privateFolder(): string | undefined {
  const uid = process.geteuid?.()
  if (uid === undefined) return undefined
  const folder = join(tmpdir(), `muster-cache-${uid}`)
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 })
    const found = lstatSync(folder)
    return found.isDirectory() && found.uid === uid && (found.mode & RIGHTS_OF_OTHERS) === 0 ? folder : undefined
  } catch {
    // A root that is read-only, for example.
    return undefined
  }
}
