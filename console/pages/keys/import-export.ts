/**
 * Exports a directory as a JSON file, and imports such a file.
 *
 * The file is an object that maps paths relative to the directory to values. A key with a TTL is `{ "value": …, "ttl": … }`. An empty
 * directory is a path with a trailing slash and the value `null`.
 */
import { isRecord } from '../../../src/platform/schema.ts'
import { type ApiTxnChange, transact } from '../../api/changes.ts'
import type { ClusterTarget } from '../../api/http.ts'
import { type KeyNode, putKey } from '../../api/keys.ts'
import { codeOf, V2ErrorCode } from '../../api/messages.ts'
import { inParallel } from './in-parallel.ts'
import { isBelow, pathOf, segmentsOf, validatePath } from './paths.ts'
import { findKey, writeValue } from './write.ts'

/** A key or an empty directory from an import file. */
export interface ImportItem {
  readonly key: string
  /** Undefined for a directory. */
  readonly value: string | undefined
  readonly ttl: number | undefined
}

export interface KeyImportResult {
  readonly written: number
  /** The number of keys that already had the same value. */
  readonly unchanged: number
  /** The keys that exist with a different value and were not overwritten. */
  readonly skipped: readonly string[]
}

export function serializeExport(directory: string, nodes: readonly KeyNode[]): string {
  const start = directory === '/' ? 1 : directory.length + 1
  const parents = new Set(nodes.map(({ key }) => key.slice(0, key.lastIndexOf('/'))))
  const items = nodes.flatMap(({ key, dir, value = '', ttl }): readonly (readonly [string, unknown])[] => {
    const name = key.slice(start)
    if (dir === true) return parents.has(key) ? [] : [[`${name}/`, null]]
    return [[name, ttl === undefined ? value : { value, ttl }]]
  })
  return `${JSON.stringify(Object.fromEntries(items), undefined, 2)}\n`
}

/** @throws Error with a message for the user if the file is invalid. */
export function parseImport(directory: string, text: string): readonly ImportItem[] {
  const content: unknown = JSON.parse(text)
  if (!isRecord(content)) throw new Error('The file must hold one JSON object: names of keys, and their values.')
  return Object.entries(content).map(([name, value]) => {
    const key = pathOf([...segmentsOf(directory), ...segmentsOf(name)])
    const pathError = isBelow(directory, key) ? validatePath(key) : 'The name is empty.'
    if (pathError !== undefined) throw new Error(`“${name}” in the file cannot be a key. ${pathError}`)
    if (value === null && name.endsWith('/')) return { key, value: undefined, ttl: undefined }
    if (typeof value === 'string') return { key, value, ttl: undefined }
    const { value: inner, ttl } = isRecord(value) ? value : {}
    if (typeof inner === 'string' && Number.isSafeInteger(ttl)) return { key, value: inner, ttl: Number(ttl) }
    throw new Error(`The value of “${name}” in the file must be a string.`)
  })
}

/** @param shouldOverwrite Whether to overwrite keys that have a different value. Each write is conditional on the version just read. */
export async function importItems(
  cluster: ClusterTarget,
  items: readonly ImportItem[],
  shouldOverwrite: boolean,
): Promise<KeyImportResult> {
  return (await importInTransaction(cluster, items, shouldOverwrite)) ?? importKeyByKey(cluster, items, shouldOverwrite)
}

/** Returns undefined, with nothing written, if a transaction is not possible. */
async function importInTransaction(
  cluster: ClusterTarget,
  items: readonly ImportItem[],
  shouldOverwrite: boolean,
): Promise<KeyImportResult | undefined> {
  const changes: ApiTxnChange[] = []
  const skipped: string[] = []
  await inParallel(items, async ({ key, value, ttl }) => {
    const current = await findKey(cluster, key)
    const content = {
      action: 'set',
      key,
      ...(value === undefined ? { dir: true } : { value }),
      ttl: ttl === undefined ? undefined : Math.max(1, ttl),
    } as const
    if (current === undefined) changes.push({ ...content, prevExist: false })
    else if (value === undefined || current.value === value) return
    else if (shouldOverwrite && current.value !== undefined)
      changes.push({ ...content, prevIndex: current.modifiedIndex })
    else skipped.push(key)
  })
  const outcome = { written: changes.length, unchanged: items.length - changes.length - skipped.length, skipped }
  // Sort, so that each directory comes before its contents.
  changes.sort((a, b) => (a.key < b.key ? -1 : 1))
  return changes.length === 0 || (await transact(cluster, [], changes, 'import')) ? outcome : undefined
}

/** Thrown when a key-by-key import fails after some keys were written. `cause` is the original error. */
export class PartialImportError extends Error {}

async function importKeyByKey(
  cluster: ClusterTarget,
  items: readonly ImportItem[],
  shouldOverwrite: boolean,
): Promise<KeyImportResult> {
  let written = 0
  let unchanged = 0
  const skipped: string[] = []
  await inParallel(items, async ({ key, value, ttl }) => {
    const ttlField = ttl === undefined ? {} : { ttl: `${Math.max(1, ttl)}` }
    if (value === undefined) {
      if (await makeDirectory(cluster, key)) written += 1
      else unchanged += 1
      return
    }
    if (await writeValue(cluster, key, undefined, { value, ...ttlField })) {
      written += 1
      return
    }
    const current = await findKey(cluster, key)
    if (current?.value === value) unchanged += 1
    else if (shouldOverwrite && current?.value !== undefined) {
      if (await writeValue(cluster, key, current.modifiedIndex, { value, ...ttlField })) written += 1
      else skipped.push(key)
    } else skipped.push(key)
  }).catch((cause: unknown) => {
    throw written > 0 ? new PartialImportError('', { cause }) : cause
  })
  return { written, unchanged, skipped }
}

async function makeDirectory(cluster: ClusterTarget, key: string): Promise<boolean> {
  try {
    await putKey(cluster, key, { dir: 'true', prevExist: 'false' })
    return true
  } catch (error) {
    if (codeOf(error) === V2ErrorCode.exists) return false
    throw error
  }
}
