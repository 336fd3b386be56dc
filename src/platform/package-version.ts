/**
 * Which package this is: its version, as `--version` prints it, and its folder.
 *
 * Owns: finding `package.json` from the sources as well as from `dist/`.
 */
import { existsSync, readFileSync } from 'node:fs'
// As a whole: an old Node.js, which lacks that function, has to get as far as being refused in a sentence.
import nodeModule from 'node:module'
import { dirname, join } from 'node:path'

/** Where this package is; the current folder when its description was not shipped with it. */
export function packageFolder(): string {
  const path = nodeModule.findPackageJSON(import.meta.url)
  return path === undefined ? '.' : dirname(path)
}

/** For example `0.1.0`; `unknown` when the package's description was not shipped with it. */
export function packageVersion(): string {
  const path = join(packageFolder(), 'package.json')
  if (!existsSync(path)) return 'unknown'
  const description: unknown = JSON.parse(readFileSync(path, 'utf8'))
  const version = (description as { readonly version?: unknown }).version
  return typeof version === 'string' ? version : 'unknown'
}
