/**
 * Which package this is: its version, as `--version` prints it, and its folder.
 *
 * Owns: finding `package.json` from the sources as well as from `dist/`.
 */
import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

/** Node.js's own `findPackageJSON` does not see into Yarn's zip files, and is missing before version 22. */
export function findPackageFolder(from = dirname(fileURLToPath(import.meta.url))): string | undefined {
  if (existsSync(join(from, 'package.json'))) return from
  return dirname(from) === from ? undefined : findPackageFolder(dirname(from))
}

/** Where this package is; the current folder when its description was not shipped with it. */
export function packageFolder(): string {
  return findPackageFolder() ?? '.'
}

/** For example `2.0.0`; `unknown` when the package's description was not shipped with it. */
export function packageVersion(): string {
  const path = join(packageFolder(), 'package.json')
  if (!existsSync(path)) return 'unknown'
  const description: unknown = JSON.parse(readFileSync(path, 'utf8'))
  const version = (description as { readonly version?: unknown }).version
  return typeof version === 'string' ? version : 'unknown'
}
