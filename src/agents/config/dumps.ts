/**
 * The JSON that other tools write of a store: a recursive v2 listing, the arrays of etcd-dump and `consul kv export`, and the console's export.
 *
 * Owns: telling them from a nested configuration, and from each other.
 */

import { decodeShape, isShapeKey } from '../../document/shape.ts'
import { isRecord } from '../../platform/schema.ts'
import { Entries, type Entry } from './entries.ts'
import { LineError } from './errors.ts'

type Fields = Readonly<Record<string, unknown>>

export interface Dump {
  /** By their whole paths in the store that they came from. */
  readonly entries: Entries
  /** The directory that was listed, where the file says so. */
  readonly top: string | undefined
}

/** Undefined: it is none. @throws LineError */
export function readDump(json: unknown): Dump | undefined {
  const entries = new Entries()
  if (Array.isArray(json)) {
    const isItem = (item: unknown): boolean =>
      isRecord(item) &&
      typeof item['key'] === 'string' &&
      (typeof item['value'] === 'string' || item['dir'] === true || 'flags' in item)
    if (json.length > 0 && !json.some(isItem)) return undefined
    for (const [at, item] of json.entries()) addItem(entries, item, at)
    return { entries, top: undefined }
  }
  if (!isRecord(json) || json['action'] !== 'get' || !isRecord(json['node'])) return undefined
  const { key = '/', dir, modifiedIndex } = json['node']
  if (dir !== true && typeof modifiedIndex !== 'number') return undefined
  const pending: unknown[] = [json['node']]
  for (const [at, node] of pending.entries()) {
    addItem(entries, node, at)
    const { nodes } = node as Fields
    if (Array.isArray(nodes)) for (const child of nodes) pending.push(child)
  }
  return { entries, top: dir === true ? String(key) : undefined }
}

function addItem(entries: Entries, item: unknown, at: number): void {
  const { key, value, dir, ttl, flags } = isRecord(item) ? item : ({} as Fields)
  if (dir === true && (key === undefined || key === '/')) return
  const isConsul = flags !== undefined
  const isDirectory = dir === true || (isConsul && String(key).endsWith('/'))
  if (typeof key !== 'string' || (!isDirectory && typeof value !== 'string')) {
    throw new LineError(undefined, `item ${at + 1} is not a key with a value, as etcd and Consul write them`)
  }
  // One that had expired when it was listed.
  if (typeof ttl === 'number' && ttl < 0) return
  const text = isDirectory ? undefined : isConsul ? decoded(key, value as string) : (value as string)
  entries.add(key, { value: text, ttl: typeof ttl === 'number' && ttl > 0 ? Math.ceil(ttl) : undefined })
}

function decoded(key: string, base64: string): string {
  try {
    const bytes = Buffer.from(base64, 'base64')
    if (bytes.toString('base64') === base64)
      return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    // Said below.
  }
  throw new LineError(undefined, `the value of "${key}" is not text in base64; the v2 API holds only text`)
}

/**
 * The console writes one flat object. It differs from any other JSON only where it has an empty directory, `"name/": null`, or a key that
 * expires, `{"value": "…", "ttl": 30}`. Undefined: the file has something that the console does not write.
 */
export function readConsoleExport(json: Fields): Entries | undefined {
  const all = Object.entries(json).map(([name, value]) => [name, consoleEntry(name, value)] as const)
  if (all.some(([, entry]) => entry === undefined)) return undefined
  const entries = new Entries()
  for (const [name, entry] of all) entries.add(name, entry as Entry)
  return entries
}

/** The console could have written it, and would mean something else by it than ordinary JSON does. */
export function mayBeFromConsole(json: Fields): boolean {
  const all = Object.entries(json)
  return (
    all.every(([name, value]) => consoleEntry(name, value) !== undefined) &&
    (hasShape(json) || all.some(([, value]) => typeof value !== 'string'))
  )
}

/**
 * A DNS record has a value and a TTL too, and a setting must never expire by a guess. So there has to be another sign of the console: a shape, an
 * empty directory, or a path as a name in a file with exactly its layout.
 */
export function isFromConsole(json: Fields, text: string): boolean {
  if (hasShape(json) || Object.entries(json).some(([name, value]) => value === null && /^[^/].*\/$/s.test(name)))
    return true
  return Object.keys(json).some((name) => name.indexOf('/') > 0) && text.trim() === JSON.stringify(json, undefined, 2)
}

function hasShape(json: Fields): boolean {
  return Object.keys(json).some((name) => isShapeKey(`/${name}`) && decodeShape(String(json[name])) !== undefined)
}

function consoleEntry(name: string, given: unknown): Entry | undefined {
  if (typeof given === 'string') return { value: given }
  if (given === null) return name.length > 1 && name.endsWith('/') ? { value: undefined } : undefined
  const { value, ttl, ...others } = isRecord(given) ? given : ({} as Fields)
  const isExpiring = typeof value === 'string' && Number.isSafeInteger(ttl) && Object.keys(others).length === 0
  return isExpiring ? { value, ttl: Math.max(1, ttl as number) } : undefined
}
