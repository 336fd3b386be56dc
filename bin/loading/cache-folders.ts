/**
 * Chooses the folders in which compiled code is cached for the next start.
 *
 * The cached code is executed, so other users must not be able to write to the folder. Without a suitable folder, startup is only slower.
 */
import { lstatSync, mkdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import process from 'node:process'

const GROUP_AND_OTHER_BITS = 0o077

/** Returns the CLI's compile cache folder, or undefined if caching is off. */
export function cliCacheFolder(): string | undefined {
  return resolveCacheFolder(userCacheFolder)
}

/** Returns undefined if the user has no home directory. */
export function userCacheFolder(): string | undefined {
  const { XDG_CACHE_HOME, HOME } = process.env
  const caches = XDG_CACHE_HOME || (HOME && join(HOME, '.cache'))
  return caches ? join(caches, 'muster') : undefined
}

/**
 * Returns a private folder in the temporary directory. A server's user often has no home directory, or uses the data directory as its home.
 */
export function serverCacheFolder(): string | undefined {
  return resolveCacheFolder(privateTempFolder)
}

/** Node.js's own environment variables take precedence over the default folder. */
function resolveCacheFolder(defaultFolder: () => string | undefined): string | undefined {
  const { NODE_COMPILE_CACHE, NODE_DISABLE_COMPILE_CACHE } = process.env
  return NODE_DISABLE_COMPILE_CACHE === undefined ? NODE_COMPILE_CACHE || defaultFolder() : undefined
}

function privateTempFolder(): string | undefined {
  const uid = process.geteuid?.()
  if (uid === undefined) return undefined
  const folder = join(tmpdir(), `muster-cache-${uid}`)
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 })
    const stats = lstatSync(folder)
    return stats.isDirectory() && stats.uid === uid && (stats.mode & GROUP_AND_OTHER_BITS) === 0 ? folder : undefined
  } catch {
    // For example, the root file system is read-only.
    return undefined
  }
}
