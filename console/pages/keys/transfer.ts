/**
 * A directory as a JSON file, and back.
 *
 * Owns: the form of that file, which people can read and write: names below the directory and their values. A key that expires is
 * `{ "value": …, "ttl": … }`, an empty directory a name with a slash at its end and `null`.
 */
import { isRecord } from '../../../src/platform/schema.ts'
import { type Change, transact } from '../../api/changes.ts'
import type { Cluster } from '../../api/http.ts'
import { type Node, putKey } from '../../api/keys.ts'
import { Code, codeOf } from '../../api/messages.ts'
import { inParallel } from './in-parallel.ts'
import { faultOf, isBelow, namesOf, pathOf } from './paths.ts'
import { findKey, writeValue } from './write.ts'

/** A key or an empty directory that a file names. */
export interface Line {
  readonly key: string
  /** Undefined: a directory. */
  readonly value: string | undefined
  readonly ttl: number | undefined
}

export interface Imported {
  readonly written: number
  /** Were there already with the same value. */
  readonly same: number
  /** Are there with another value, and were left alone. */
  readonly kept: readonly string[]
}

export function writeFile(directory: string, nodes: readonly Node[]): string {
  const start = directory === '/' ? 1 : directory.length + 1
  const parents = new Set(nodes.map(({ key }) => key.slice(0, key.lastIndexOf('/'))))
  const lines = nodes.flatMap(({ key, dir, value = '', ttl }): readonly (readonly [string, unknown])[] => {
    const name = key.slice(start)
    if (dir === true) return parents.has(key) ? [] : [[`${name}/`, null]]
    return [[name, ttl === undefined ? value : { value, ttl }]]
  })
  return `${JSON.stringify(Object.fromEntries(lines), undefined, 2)}\n`
}

/** @throws Error that says what is wrong with the file. */
export function readFile(directory: string, text: string): readonly Line[] {
  const content: unknown = JSON.parse(text)
  if (!isRecord(content)) throw new Error('The file must hold one JSON object: names of keys, and their values.')
  return Object.entries(content).map(([name, value]) => {
    const key = pathOf([...namesOf(directory), ...namesOf(name)])
    const fault = isBelow(directory, key) ? faultOf(key) : 'The name is empty.'
    if (fault !== undefined) throw new Error(`“${name}” in the file cannot be a key. ${fault}`)
    if (value === null && name.endsWith('/')) return { key, value: undefined, ttl: undefined }
    if (typeof value === 'string') return { key, value, ttl: undefined }
    const { value: inner, ttl } = isRecord(value) ? value : {}
    if (typeof inner === 'string' && Number.isSafeInteger(ttl)) return { key, value: inner, ttl: Number(ttl) }
    throw new Error(`The value of “${name}” in the file must be a string.`)
  })
}

/** @param replaces Whether values that differ are written over, as they are at that moment. */
export async function importLines(cluster: Cluster, lines: readonly Line[], replaces: boolean): Promise<Imported> {
  return (await importAtOnce(cluster, lines, replaces)) ?? importInSteps(cluster, lines, replaces)
}

/** Undefined: it cannot be one transaction here, and nothing was written. */
async function importAtOnce(
  cluster: Cluster,
  lines: readonly Line[],
  replaces: boolean,
): Promise<Imported | undefined> {
  const changes: Change[] = []
  const kept: string[] = []
  await inParallel(lines, async ({ key, value, ttl }) => {
    const now = await findKey(cluster, key)
    const content = {
      action: 'set',
      key,
      ...(value === undefined ? { dir: true } : { value }),
      ttl: ttl === undefined ? undefined : Math.max(1, ttl),
    } as const
    if (now === undefined) changes.push({ ...content, prevExist: false })
    else if (value === undefined || now.value === value) return
    else if (replaces && now.value !== undefined) changes.push({ ...content, prevIndex: now.modifiedIndex })
    else kept.push(key)
  })
  const outcome = { written: changes.length, same: lines.length - changes.length - kept.length, kept }
  // Directories before what is in them.
  changes.sort((a, b) => (a.key < b.key ? -1 : 1))
  return changes.length === 0 || (await transact(cluster, [], changes, 'import')) ? outcome : undefined
}

/** An import key by key failed after some were written. Its cause says why. */
export class PartlyImported extends Error {}

async function importInSteps(cluster: Cluster, lines: readonly Line[], replaces: boolean): Promise<Imported> {
  let written = 0
  let same = 0
  const kept: string[] = []
  await inParallel(lines, async ({ key, value, ttl }) => {
    const life = ttl === undefined ? {} : { ttl: `${Math.max(1, ttl)}` }
    if (value === undefined) {
      if (await makeDirectory(cluster, key)) written += 1
      else same += 1
      return
    }
    if (await writeValue(cluster, key, undefined, { value, ...life })) {
      written += 1
      return
    }
    const now = await findKey(cluster, key)
    if (now?.value === value) same += 1
    else if (replaces && now?.value !== undefined) {
      if (await writeValue(cluster, key, now.modifiedIndex, { value, ...life })) written += 1
      else kept.push(key)
    } else kept.push(key)
  }).catch((cause: unknown) => {
    throw written > 0 ? new PartlyImported('', { cause }) : cause
  })
  return { written, same, kept }
}

async function makeDirectory(cluster: Cluster, key: string): Promise<boolean> {
  try {
    await putKey(cluster, key, { dir: 'true', prevExist: 'false' })
    return true
  } catch (error) {
    if (codeOf(error) === Code.exists) return false
    throw error
  }
}
