/**
 * Reads store dumps in JSON: a recursive v2 listing, the arrays of etcd-dump and `consul kv export`, and the console's export.
 *
 * It distinguishes them from ordinary nested configuration, and from each other.
 */

import { decodeShape, isShapeKey } from '../../document/shape.ts'
import { isRecord } from '../../platform/schema.ts'
import { consoleEntry } from './console-entry.ts'
import { KeyEntries, type KeyEntry } from './entries.ts'
import { LineError } from './errors.ts'

type JsonObject = Readonly<Record<string, unknown>>

export interface Dump {
  /** Keyed by the full path in the original store. */
  readonly entries: KeyEntries
  /** The directory that was listed, if the file records it. */
  readonly rootDir: string | undefined
}

/** Returns undefined if the JSON is not a dump. @throws LineError */
export function readDump(json: unknown): Dump | undefined {
  const entries = new KeyEntries()
  if (Array.isArray(json)) {
    const isItem = (item: unknown): boolean =>
      isRecord(item) &&
      typeof item['key'] === 'string' &&
      (typeof item['value'] === 'string' || item['dir'] === true || 'flags' in item)
    if (json.length > 0 && !json.some(isItem)) return undefined
    for (const [at, item] of json.entries()) addItem(entries, item, at)
    return { entries, rootDir: undefined }
  }
  if (!isRecord(json) || json['action'] !== 'get' || !isRecord(json['node'])) return undefined
  const { key = '/', dir, modifiedIndex } = json['node']
  if (dir !== true && typeof modifiedIndex !== 'number') return undefined
  const pending: unknown[] = [json['node']]
  for (const [at, node] of pending.entries()) {
    addItem(entries, node, at)
    const { nodes } = node as JsonObject
    if (Array.isArray(nodes)) for (const child of nodes) pending.push(child)
  }
  return { entries, rootDir: dir === true ? String(key) : undefined }
}

function addItem(entries: KeyEntries, item: unknown, at: number): void {
  const { key, value, dir, ttl, flags } = isRecord(item) ? item : ({} as JsonObject)
  if (dir === true && (key === undefined || key === '/')) return
  const isConsul = flags !== undefined
  const isDirectory = dir === true || (isConsul && String(key).endsWith('/'))
  if (typeof key !== 'string' || (!isDirectory && typeof value !== 'string')) {
    throw new LineError(undefined, `item ${at + 1} is not a key with a value, as etcd and Consul write them`)
  }
  // Skip a key that had already expired when it was listed.
  if (typeof ttl === 'number' && ttl < 0) return
  const text = isDirectory ? undefined : isConsul ? decodeBase64Text(key, value as string) : (value as string)
  entries.add(key, { value: text, ttl: typeof ttl === 'number' && ttl > 0 ? Math.ceil(ttl) : undefined })
}

function decodeBase64Text(key: string, base64: string): string {
  try {
    const bytes = Buffer.from(base64, 'base64')
    if (bytes.toString('base64') === base64)
      return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    // The error is thrown below.
  }
  throw new LineError(undefined, `the value of "${key}" is not text in base64; the v2 API holds only text`)
}

/**
 * The console of release 1.x exports one flat object. It differs from ordinary JSON only in an empty directory, `"name/": null`, and a key with a TTL,
 * `{"value": "…", "ttl": 30}`. Returns undefined if the file has anything that the console does not write.
 */
export function readConsoleExport(json: JsonObject): KeyEntries | undefined {
  const all = Object.entries(json).map(([name, value]) => [name, consoleEntry(name, value)] as const)
  if (all.some(([, entry]) => entry === undefined)) return undefined
  const entries = new KeyEntries()
  for (const [name, entry] of all) entries.add(name, entry as KeyEntry)
  return entries
}

/** Whether the file could be a console export that would have a different meaning as ordinary JSON. */
export function mayBeFromConsole(json: JsonObject): boolean {
  const all = Object.entries(json)
  return (
    all.every(([name, value]) => consoleEntry(name, value) !== undefined) &&
    (hasShape(json) || all.some(([, value]) => typeof value !== 'string'))
  )
}

/**
 * An ordinary setting, such as a DNS record, may also have a `value` and a `ttl`, and a wrong guess must never make it expire. So a console
 * export needs another sign: a shape (the hidden key that records a document's lists, order and types), an empty directory, or a name that
 * is a path in a file with exactly the console's formatting.
 */
export function isFromConsole(json: JsonObject, text: string): boolean {
  if (hasShape(json) || Object.entries(json).some(([name, value]) => value === null && /^[^/].*\/$/s.test(name)))
    return true
  return Object.keys(json).some((name) => name.indexOf('/') > 0) && text.trim() === JSON.stringify(json, undefined, 2)
}

function hasShape(json: JsonObject): boolean {
  return Object.keys(json).some((name) => isShapeKey(`/${name}`) && decodeShape(String(json[name])) !== undefined)
}
