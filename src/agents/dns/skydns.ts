/**
 * Names of records under `/skydns`, found as SkyDNS 2 finds them: `/skydns/local/skydns/east/web` is `web.east.skydns.local`, and a name
 * stands for all that is below it.
 *
 * Owns: wildcards, fields in any case, groups, weights as shares of 100, names for addresses, `targetstrip`. Pure.
 */
import { isIP } from 'node:net'
import type { Folder } from '../../client/watch/view-folders.ts'
import type { Endpoint, Found } from './endpoint.ts'

/** Records that one name may stand for; those beyond are left out. */
const RECORDS_MAX = 10_000
/** Length of a record's text; what is longer is none. */
const CHARS_MAX = 64 * 1024
const PRIORITY_DEFAULT = 10
const WEIGHT_DEFAULT = 100
/** Source: RFC 2181, 8. */
const TTL_MAX = 2 ** 31 - 1

/** A record as it stands. */
interface SkyRecord extends Endpoint {
  /** Names of its path, the largest part of the name first. */
  readonly path: readonly string[]
  readonly group: string
}

/**
 * @param labels of the whole name, in lower case.
 * @param ttl of records that do not say theirs. Seconds.
 * @returns undefined: nothing stands there.
 */
export function findSkydns(top: Folder, labels: readonly string[], ttl: number): Found | undefined {
  const parts = labels.toReversed()
  const star = parts.findIndex(isWildcard)
  let folder: Folder = top
  for (const [at, part] of parts.slice(0, star < 0 ? parts.length : star).entries()) {
    const below = folder.folders.get(part)
    if (below === undefined) {
      // A record in the place of a directory is the answer, whatever wildcards follow.
      const value = at === parts.length - 1 || at === star - 1 ? folder.values.get(part) : undefined
      const record = value === undefined ? undefined : recordOf(parts.slice(0, at + 1), value, ttl)
      return value === undefined ? undefined : found(record === undefined ? [] : [record])
    }
    folder = below
  }
  const records: SkyRecord[] = []
  const known = new Set<string>()
  for (const [path, value] of valuesBelow(folder, parts.slice(0, star < 0 ? parts.length : star))) {
    if (star >= 0 && !isMeant(parts, path)) continue
    const record = recordOf(path, value, ttl)
    if (record === undefined) continue
    const { host, port, priority, weight, texts } = record
    const text = JSON.stringify([host, port, priority, weight, texts])
    if (known.has(text)) continue
    known.add(text)
    records.push(record)
    if (records.length === RECORDS_MAX) break
  }
  return records.length === 0 && star >= 0 ? undefined : found(records)
}

/** In the order of their names, so that every server cuts a long answer at the same place. */
function* valuesBelow(folder: Folder, path: readonly string[]): Generator<readonly [readonly string[], string]> {
  for (const [name, value] of byName(folder.values)) yield [[...path, name], value]
  for (const [name, below] of byName(folder.folders)) yield* valuesBelow(below, [...path, name])
}

function byName<T>(entries: ReadonlyMap<string, T>): readonly (readonly [string, T])[] {
  return [...entries].sort(([one], [other]) => (one < other ? -1 : 1))
}

function isWildcard(part: string): boolean {
  return part === '*' || part === 'any'
}

/** Whether a path begins with these parts, of which some stand for any. */
function isMeant(parts: readonly string[], path: readonly string[]): boolean {
  return parts.every((part, at) => (at < path.length && isWildcard(part)) || part === path[at])
}

function found(records: readonly SkyRecord[]): Found {
  const group = groupOf(records)
  const sums = new Map<number, number>()
  for (const { priority, weight } of group) sums.set(priority, (sums.get(priority) ?? 0) + weight)
  const endpoints = group.map((record) => {
    const share = Math.floor((100 * record.weight) / (sums.get(record.priority) ?? 1))
    return { ...record, weight: share }
  })
  return { endpoints, chooses: false }
}

/** The group of the shortest path takes all that have it or none; where shortest paths disagree there is no group. */
function groupOf(records: readonly SkyRecord[]): readonly SkyRecord[] {
  const [first] = records
  if (first === undefined) return records
  let length = first.path.length
  let group = first.group
  for (const record of records) {
    if (record.path.length >= length) continue
    if (record.group === '') break
    length = record.path.length
    group = record.group
  }
  if (group === '') return records
  if (records.some((one) => one.path.length === length && one.group !== '' && one.group !== group)) return records
  return records.filter((one) => one.group === '' || one.group === group)
}

/** Undefined: it is no record. */
function recordOf(path: readonly string[], value: string, ttl: number): SkyRecord | undefined {
  if (value.length > CHARS_MAX) return undefined
  const fields = fieldsOf(value)
  if (fields === undefined) return undefined
  const { text, group } = fields
  const host = typeof fields['host'] === 'string' ? fields['host'].replace(/\.$/, '') : ''
  // No question leads to a key with a dot or a capital in its name. An address below one gets a name that is made of the address.
  const ownName = path.some((part) => /[.A-Z]/.test(part)) ? [] : path.toReversed()
  return {
    path,
    host,
    port: wholeOf(fields['port'], 0),
    priority: wholeOf(fields['priority'], PRIORITY_DEFAULT),
    weight: wholeOf(fields['weight'], WEIGHT_DEFAULT),
    ttl: wholeOf(fields['ttl'], ttl, TTL_MAX),
    texts: typeof text === 'string' && text !== '' ? [text] : [],
    group: typeof group === 'string' ? group : '',
    target: stripped(isIP(host) === 0 ? host.split('.') : ownName, wholeOf(fields['targetstrip'], 0)).join('.'),
  }
}

/** By their names in lower case: Go reads `Host` as `host`, and SkyDNS's own examples have both. Undefined: it is no object. */
function fieldsOf(value: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const parsed: unknown = JSON.parse(value)
    if (typeof parsed !== 'object' || parsed === null) return undefined
    const said = Object.entries(parsed).filter(([, field]) => field !== null)
    return Object.fromEntries(said.map(([name, field]) => [name.toLowerCase(), field]))
  } catch {
    return undefined
  }
}

/** The smallest parts of a name are taken off, but never all. */
function stripped(labels: readonly string[], count: number): readonly string[] {
  return count < labels.length ? labels.slice(count) : labels
}

/** 0 counts as not said, as in Go. */
function wholeOf(field: unknown, otherwise: number, max = 65_535): number {
  return Number.isInteger(field) && (field as number) > 0 && (field as number) <= max ? (field as number) : otherwise
}
