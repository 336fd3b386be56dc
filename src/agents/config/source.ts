/**
 * A file or a directory of files → the keys that it wants, at their places in the store.
 *
 * Owns: which format it is, that a file saved on Windows gives the same keys, and where the keys of a dump go.
 */
import { readdirSync, statSync } from 'node:fs'
import { basename, extname, join } from 'node:path'
import { readTextFile, TextError } from '../../platform/text-file.ts'
import { type Dump, isRecord, readConsoleExport, readDump } from './dumps.ts'
import { Entries, type Entry } from './entries.ts'
import { ConfigError, LineError } from './errors.ts'
import { readEnvKeys, readPropertyKeys } from './flat.ts'
import { parseJson, readJsonKeys } from './json.ts'
import { readTomlKeys } from './toml.ts'
import { readYamlKeys } from './yaml.ts'

/** More than one transaction holds: only what differs is written. */
const FILE_BYTES_MAX = 32 * 1024 * 1024
/** Of all files of a directory. */
const DIRECTORY_CHARS_MAX = 256 * 1024 * 1024

export const FORMATS = ['yaml', 'json', 'toml', 'env', 'properties'] as const
export type Format = (typeof FORMATS)[number]

export interface Wanted {
  readonly prefix: string
  /** By whole path, all below the prefix. Each directory comes before what is in it. */
  readonly keys: ReadonlyMap<string, Entry>
}

/**
 * @param path `-` is standard input.
 * @param prefix Undefined is for a dump, whose keys then go where they came from.
 * @throws ConfigError
 */
export function readSource(path: string, prefix: string | undefined, format: Format | undefined): Wanted {
  try {
    const isFolder = path !== '-' && statSync(path).isDirectory()
    const read = isFolder ? readFolder(path) : readKeys(textOf(path === '-' ? 0 : path), format ?? formatOf(path))
    if (!(read instanceof Entries)) return placeDump(read, prefix)
    if (prefix === undefined)
      throw new LineError(undefined, 'it does not say where its keys belong; give --prefix, such as --prefix /app')
    return placed(read.all, '/', prefix)
  } catch (error) {
    const name = path === '-' ? 'standard input' : path
    if (error instanceof LineError || error instanceof TextError)
      throw new ConfigError('MUSTER_CONFIG_FILE', `${name}: ${error.message}`)
    if (error instanceof RangeError)
      throw new ConfigError('MUSTER_CONFIG_FILE', `${name}: its lists or maps are nested too deeply`)
    if (error instanceof Error && 'syscall' in error)
      throw new ConfigError('MUSTER_CONFIG_FILE', `cannot read ${name}: ${error.message}`)
    throw error
  }
}

/** @throws LineError */
export function readKeys(written: string, format: Format): Entries | Dump {
  // Otherwise a file whose lines end with CR alone could pass for one comment.
  const text = written.replace(/\r\n?/g, '\n')
  if (format === 'yaml') return readYamlKeys(text)
  if (format === 'toml') return readTomlKeys(text)
  if (format === 'env') return readEnvKeys(text)
  if (format === 'properties') return readPropertyKeys(text)
  if (text.startsWith('{"muster":"export"'))
    throw new LineError(undefined, 'this is a full export; muster import reads it')
  const json = parseJson(text)
  const dump = readDump(json)
  if (dump !== undefined) return dump
  if (!isRecord(json)) throw new LineError(1, 'expected names with values, such as {"port": 8080}')
  return readConsoleExport(json) ?? readJsonKeys(text)
}

function textOf(path: string | number): string {
  return readTextFile(path, FILE_BYTES_MAX).replaceAll('\r\n', '\n')
}

function formatOf(path: string): Format {
  const name = basename(path).toLowerCase()
  const ending = extname(name).slice(1)
  const format =
    FORMATS.find((one) => one === (ending === 'yml' ? 'yaml' : ending)) ??
    (/^\.env(\.|$)/.test(name) ? 'env' : undefined)
  if (format !== undefined) return format
  throw new LineError(
    undefined,
    `its extension does not name a format; give --format with one of ${FORMATS.join(', ')}`,
  )
}

/** Each file is a key. Names that begin with a dot are left out: `.git`, and the `..data` of a volume of Kubernetes. */
function readFolder(top: string): Entries {
  const entries = new Entries()
  let chars = 0
  const add = (names: readonly string[]): void => {
    const path = join(top, ...names)
    const found = statSync(path)
    if (found.isDirectory()) {
      if (names.length > 0) entries.add(names, { value: undefined }, undefined)
      for (const name of readdirSync(path).sort()) if (!name.startsWith('.')) add([...names, name])
      return
    }
    if (!found.isFile()) throw new LineError(undefined, `${join(...names)} is no regular file`)
    const value = contentOf(path, join(...names))
    chars += value.length
    if (chars > DIRECTORY_CHARS_MAX)
      throw new LineError(undefined, `its files hold more than ${DIRECTORY_CHARS_MAX} characters`)
    entries.add(names, { value }, undefined)
  }
  add([])
  return entries
}

function contentOf(path: string, name: string): string {
  try {
    return textOf(path)
  } catch (error) {
    throw error instanceof TextError ? new LineError(undefined, `${name} ${error.message}`) : error
  }
}

/** Keys that lie below the prefix already stay where they are. Otherwise the directory that was listed, or the root, becomes the prefix. */
function placeDump({ entries, top }: Dump, given: string | undefined): Wanted {
  const common = top ?? commonDirectory(entries.all)
  const prefix = given ?? common
  const isWithin = prefix === '/' || common === prefix || common.startsWith(`${prefix}/`)
  return placed(entries.all, isWithin ? prefix : (top ?? '/'), prefix)
}

/** The deepest directory that holds everything. */
function commonDirectory(all: ReadonlyMap<string, Entry>): string {
  const paths = [...all.keys()]
  let common = '/'
  for (const [at, path] of paths.entries()) {
    const holdsRest = at < paths.length - 1 && paths.slice(at + 1).every((other) => other.startsWith(`${path}/`))
    if (!holdsRest) break
    common = path
  }
  return common
}

function placed(all: ReadonlyMap<string, Entry>, from: string, prefix: string): Wanted {
  const [head, base] = [from, prefix].map((path) => (path === '/' ? '' : path)) as [string, string]
  const below = [...all].filter(([path]) => path.startsWith(`${head}/`))
  return { prefix, keys: new Map(below.map(([path, entry]) => [base + path.slice(head.length), entry])) }
}
