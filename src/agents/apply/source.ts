/**
 * Reads files, or a directory of files, into the keys that the store should have.
 *
 * It detects the format, and decides where the keys of a dump go. A document saved on Windows gives the same keys. A file that becomes a
 * value keeps its exact bytes.
 */

import { isUtf8 } from 'node:buffer'
import { readdirSync, statSync } from 'node:fs'
import { basename, extname, join } from 'node:path'
import { collection, type DocumentNode, scalar } from '../../document/node.ts'
import type { TypedFormat } from '../../document/scalars.ts'
import { isRecord } from '../../platform/schema.ts'
import { readBytes, readTextFile, TextError } from '../../platform/text-file.ts'
import { assignKeys } from './assign-keys.ts'
import { type Dump, isFromConsole, mayBeFromConsole, readConsoleExport, readDump } from './dumps.ts'
import { KeyEntries, type KeyEntry } from './entries.ts'
import { readEnv } from './env.ts'
import { ConfigError, LineError } from './errors.ts'
import { parseJson, readJson } from './json.ts'
import { mergeDocuments } from './layers.ts'
import { countOccurrences, DocumentBudget, TOKENS_MAX, tooManyError } from './limits.ts'
import { areAlternatives, readProperties } from './properties.ts'
import { readToml } from './toml.ts'
import { readYamlDocuments } from './yaml.ts'

/** Also the limit for all files of one command together. It exceeds the size of a transaction, because only differences are written. */
const FILE_BYTES_MAX = 32 * 1024 * 1024

/** The formats that a file extension can select, and that `muster export` writes. */
export const FORMATS = ['yaml', 'json', 'toml', 'env', 'properties'] as const
/** Values of `--format` that resolve an ambiguous file. */
export const DIALECTS = ['dotenv', 'shell', 'console'] as const
export type FileFormat = (typeof FORMATS)[number]

export interface DesiredKeys {
  readonly prefix: string
  /** Keyed by full path, all below the prefix. Each directory comes before its contents. */
  readonly keys: ReadonlyMap<string, KeyEntry>
  /** A dump has no document. */
  readonly document?: DocumentNode
  /** The most expressive format among the files. Undefined if they hold only untyped text. */
  readonly format?: TypedFormat | undefined
}

export interface SourceOptions {
  /** May be undefined for a dump, whose keys then keep their original paths. */
  readonly prefix?: string | undefined
  readonly format?: FileFormat | (typeof DIALECTS)[number] | undefined
  /** The documents to use from a YAML or properties file that has several, counted from 1. Later ones override earlier ones. */
  readonly documents?: readonly number[] | 'all' | undefined
  /** If true, no error message quotes the file. */
  readonly hidesValues?: boolean
  readonly warn?: (message: string) => void
}

/** @param paths Later files override earlier ones. `-` is standard input. @throws ConfigError */
export function readSource(paths: readonly string[], options: SourceOptions): DesiredKeys {
  const formats = new Set<string | undefined>()
  // All files are in memory at once, so they share the limits of one file.
  const sharedBudget = new DocumentBudget()
  let chars = 0
  const all = paths.map((path) =>
    withFileErrors(path, options, () => {
      if (path !== '-' && statSync(path).isDirectory()) return readFolder(path, sharedBudget)
      const format = options.format ?? formatOf(path)
      formats.add(format)
      const text = readSourceText(path === '-' ? 0 : path)
      chars += text.length
      if (chars > FILE_BYTES_MAX)
        throw new LineError(
          undefined,
          `the files have more than ${FILE_BYTES_MAX} characters together; apply fewer at once`,
        )
      const read = readText(text, { ...options, format }, paths.length === 1)
      if (paths.length === 1) return read
      if (!('type' in read))
        throw new LineError(undefined, 'a dump of a store cannot be merged with other files; apply it by itself')
      sharedBudget.countTree(read)
      return read
    }),
  )
  return withFileErrors(paths.join(', '), options, () => {
    const { prefix } = options
    const [first] = all
    if (first !== undefined && 'entries' in first) return dumpToKeys(first, prefix)
    if (prefix === undefined)
      throw new LineError(undefined, 'it does not say where its keys belong; give --prefix, such as --prefix /app')
    if (first instanceof KeyEntries) return rebaseKeys(first.byPath, '/', prefix)
    const format = (['yaml', 'toml', 'json'] as const).find((one) => formats.has(one))
    return { prefix, format, ...assignKeys(mergeDocuments(all as DocumentNode[], options.warn), prefix) }
  })
}

function withFileErrors<T>(path: string, { hidesValues }: SourceOptions, read: () => T): T {
  try {
    return read()
  } catch (error) {
    const name = path === '-' ? 'standard input' : path
    if (error instanceof LineError && hidesValues)
      throw new ConfigError('MUSTER_CONFIG_FILE', `${name}: ${error.redactedMessage}`)
    if (error instanceof LineError || error instanceof TextError)
      throw new ConfigError('MUSTER_CONFIG_FILE', `${name}: ${error.message}`)
    if (error instanceof RangeError)
      throw new ConfigError('MUSTER_CONFIG_FILE', `${name}: its lists or maps are nested too deeply`)
    if (error instanceof Error && 'syscall' in error)
      throw new ConfigError('MUSTER_CONFIG_FILE', `cannot read ${name}: ${error.message}`)
    throw error
  }
}

/**
 * @param isOnlyFile Whether this is the only file. With several files, the option `documents` applies only to files that have several
 * documents. @throws LineError
 */
export function readText(raw: string, options: SourceOptions, isOnlyFile = true): DocumentNode | KeyEntries | Dump {
  const { format = 'yaml', warn } = options
  // Otherwise a file whose lines end with CR alone could be parsed as one comment.
  const text = raw.replace(/\r\n?/g, '\n')
  if (format === 'toml') return readToml(text)
  if (format === 'properties') return selectProperties(text, options, isOnlyFile)
  if (format === 'json' || format === 'console') return readAnyJson(text, options)
  if (format !== 'yaml') return readEnv(text, format, warn)
  return selectDocuments(readYamlDocuments(text), options, isOnlyFile)
}

function selectProperties(text: string, options: SourceOptions, isOnlyFile: boolean): DocumentNode {
  const all = readProperties(text)
  if (all.length === 1 && areAlternatives(all) && /[#!]---/.test(text))
    options.warn?.('the file is one document: "#---" divides only as a line of its own, with no comment directly above')
  if (all.length > 1) {
    if (areAlternatives(all) || (isOnlyFile && options.documents !== undefined))
      return selectDocuments(all, options, isOnlyFile)
    options.warn?.(`all ${all.length} documents between the lines "#---" are taken, since none names a profile`)
  }
  return collection(
    '',
    'map',
    all.flatMap(({ children }) => children),
  )
}

function selectDocuments(
  all: readonly DocumentNode[],
  { documents, warn }: SourceOptions,
  isOnlyFile: boolean,
): DocumentNode {
  if (documents === 'all' || (all.length <= 1 && (documents === undefined || !isOnlyFile)))
    return mergeDocuments(all, warn)
  if (documents === undefined)
    throw new LineError(
      undefined,
      `it has ${all.length} documents; pick with --documents 1, or merge with --documents 1,2 or --documents all`,
    )
  const missing = documents.find((number) => number > all.length)
  if (missing !== undefined) throw new LineError(undefined, `there is no document ${missing}: it has ${all.length}`)
  return mergeDocuments(
    documents.map((number) => all[number - 1] as DocumentNode),
    warn,
  )
}

function readAnyJson(text: string, { format, warn }: SourceOptions): DocumentNode | KeyEntries | Dump {
  if (text.startsWith('{"muster":"export"'))
    throw new LineError(undefined, 'this is a full export; muster import reads it')
  const json = parseJson(text)
  if (format === 'console') {
    const entries = isRecord(json) ? readConsoleExport(json) : undefined
    if (entries === undefined) throw new LineError(undefined, 'this is no export of the console; try --format json')
    return entries
  }
  const dump = readDump(json)
  if (dump !== undefined) return dump
  if (Array.isArray(json)) return readJson(text)
  if (!isRecord(json)) throw new LineError(1, 'expected names with values, such as {"port": 8080}')
  if (mayBeFromConsole(json)) {
    if (isFromConsole(json, text)) return readConsoleExport(json) as KeyEntries
    warn?.('"value" and "ttl" are read as ordinary names. If this is an export of the console, give --format console')
  }
  return readJson(text)
}

function readSourceText(path: string | number): string {
  const text = readTextFile(path, FILE_BYTES_MAX)
  if (Math.max(countOccurrences('\n', text), countOccurrences('\r', text)) > TOKENS_MAX)
    throw tooManyError(undefined, TOKENS_MAX, 'lines')
  return text.replaceAll('\r\n', '\n')
}

function formatOf(path: string): FileFormat {
  const name = basename(path).toLowerCase()
  const extension = extname(name).slice(1)
  const format =
    FORMATS.find((one) => one === (extension === 'yml' ? 'yaml' : extension)) ??
    (/^\.env(\.|$)/.test(name) ? 'env' : undefined)
  if (format !== undefined) return format
  if (extension === 'jsonl') throw new LineError(undefined, 'if this is an export, read it with muster import')
  throw new LineError(
    undefined,
    `its extension does not name a format; give --format with one of ${FORMATS.join(', ')}`,
  )
}

/** Each file becomes a key. Names that begin with a dot are skipped, such as `.git` and the `..data` of a Kubernetes volume. */
function readFolder(top: string, budget: DocumentBudget): DocumentNode {
  const read = (names: readonly string[]): DocumentNode => {
    const path = join(top, ...names)
    const found = statSync(path)
    if (!found.isFile() && !found.isDirectory()) throw new LineError(undefined, `${join(...names)} is no regular file`)
    const value = found.isFile() ? readFileValue(path, join(...names), found.size) : undefined
    budget.countNode(undefined, names.length, value)
    if (value !== undefined) return scalar(basename(path), 'text', value)
    const inside = readdirSync(path).filter((name) => !name.startsWith('.'))
    return collection(
      basename(path),
      'map',
      inside.sort().map((name) => read([...names, name])),
    )
  }
  return read([])
}

/** The exact bytes, with their line endings and byte-order mark. */
function readFileValue(path: string, name: string, size: number): string {
  if (size > FILE_BYTES_MAX) throw new LineError(undefined, `${name} has more than ${FILE_BYTES_MAX} bytes`)
  const bytes = readBytes(path, FILE_BYTES_MAX)
  // UTF-16 without a byte-order mark can be valid UTF-8, so zero bytes are rejected too.
  if (isUtf8(bytes) && !bytes.includes(0)) return bytes.toString()
  throw new LineError(
    undefined,
    `${name} is not UTF-8 text, and a value holds only that; convert it, or store it as base64`,
  )
}

/** Keys that are already below the prefix keep their paths. Otherwise the dumped directory, or the root, is mapped to the prefix. */
function dumpToKeys({ entries, rootDir }: Dump, given: string | undefined): DesiredKeys {
  const common = rootDir ?? commonDirectory(entries.byPath)
  const prefix = given ?? common
  const isWithin = prefix === '/' || common === prefix || common.startsWith(`${prefix}/`)
  return rebaseKeys(entries.byPath, isWithin ? prefix : (rootDir ?? '/'), prefix)
}

/** The deepest directory that holds everything. */
function commonDirectory(all: ReadonlyMap<string, KeyEntry>): string {
  const paths = [...all.keys()]
  let common = '/'
  for (const [at, path] of paths.entries()) {
    const holdsRest = at < paths.length - 1 && paths.slice(at + 1).every((other) => other.startsWith(`${path}/`))
    if (!holdsRest) break
    common = path
  }
  return common
}

function rebaseKeys(all: ReadonlyMap<string, KeyEntry>, from: string, prefix: string): DesiredKeys {
  const [head, base] = [from, prefix].map((path) => (path === '/' ? '' : path)) as [string, string]
  const below = [...all].filter(([path]) => path.startsWith(`${head}/`))
  return { prefix, keys: new Map(below.map(([path, entry]) => [base + path.slice(head.length), entry])) }
}
