/**
 * Finds this package's folder and its version, as `--version` prints it. Works from the sources as well as from `dist/`.
 */
import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

/** Node.js's own `findPackageJSON` does not see into Yarn's zip files, and is missing before version 22. */
export function findPackageFolder(from = dirname(fileURLToPath(import.meta.url))): string | undefined {
  if (existsSync(join(from, 'package.json'))) return from
  return dirname(from) === from ? undefined : findPackageFolder(dirname(from))
}

/** This package's folder, or the current folder if `package.json` was not shipped. */
export function packageFolder(): string {
  return findPackageFolder() ?? '.'
}

/** For example `2.0.0`, or `unknown` if `package.json` was not shipped. */
export function packageVersion(): string {
  const path = join(packageFolder(), 'package.json')
  if (!existsSync(path)) return 'unknown'
  const manifest: unknown = JSON.parse(readFileSync(path, 'utf8'))
  const version = (manifest as { readonly version?: unknown }).version
  return typeof version === 'string' ? version : 'unknown'
}
