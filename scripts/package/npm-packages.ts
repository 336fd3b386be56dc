/**
 * The packages that npm brings, as the lock file has them: which ones a set of packages needs, with versions and licences.
 *
 * Owns: following dependencies the way Node.js does, from the innermost folder outwards.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from './platform.ts'

export interface NpmPackage {
  readonly name: string
  /** Below the folder that holds `node_modules`. */
  readonly path: string
  readonly version: string
  readonly license: string
  /** As the registry signs it: `sha512-` and base64. */
  readonly integrity: string
}

interface LockEntry {
  readonly version: string
  readonly license?: string
  readonly integrity?: string
  readonly dependencies?: Readonly<Record<string, string>>
  readonly optionalDependencies?: Readonly<Record<string, string>>
}

function readLock(): Readonly<Record<string, LockEntry>> {
  return (JSON.parse(readFileSync(join(ROOT, 'package-lock.json'), 'utf8')) as { packages: Record<string, LockEntry> })
    .packages
}

/** All that the commands and the console are made of, installed or bundled. */
export function bundledPackages(): readonly NpmPackage[] {
  const { dependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
    readonly dependencies: Readonly<Record<string, string>>
  }
  return withDependencies([...Object.keys(dependencies), ...importedByConsole()], ROOT)
}

/** Its packages are for developers in package.json, since nothing has to be installed for what they were bundled into. */
function importedByConsole(): readonly string[] {
  const folder = join(ROOT, 'console')
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => /\.tsx?$/.test(name))
  const texts = files.map((name) => readFileSync(join(folder, name), 'utf8'))
  const names = texts.flatMap((text) =>
    [...text.matchAll(/ from '((?:@[\w-]+\/)?[\w-]+)/g)].map(([, name = '']) => name),
  )
  return [...new Set(names)]
}

/** These packages and all that they need, by path. What was not installed for this kind of machine is left out. */
export function withDependencies(names: readonly string[], installed: string): readonly NpmPackage[] {
  const lock = readLock()
  const found = new Map<string, NpmPackage>()
  const open = names.map((name) => ({ name, from: '' }))
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    const path = resolve(lock, next.name, next.from)
    if (path === undefined || found.has(path) || !existsSync(join(installed, path))) continue
    const { version, license = 'NOASSERTION', integrity = '', ...needs } = lock[path] as LockEntry
    found.set(path, { name: next.name, path, version, license, integrity })
    const needed = { ...needs.dependencies, ...needs.optionalDependencies }
    open.push(...Object.keys(needed).map((name) => ({ name, from: path })))
  }
  return [...found.values()].sort((a, b) => (a.path < b.path ? -1 : 1))
}

function resolve(lock: Readonly<Record<string, LockEntry>>, name: string, from: string): string | undefined {
  for (let folder = from; ; folder = folder.slice(0, Math.max(0, folder.lastIndexOf('/node_modules/')))) {
    const path = `${folder}${folder === '' ? '' : '/'}node_modules/${name}`
    if (lock[path] !== undefined) return path
    if (folder === '') return undefined
  }
}
