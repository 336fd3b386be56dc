/**
 * Looks up records under `/skydns` the way SkyDNS 2 does: `/skydns/local/skydns/east/web` is `web.east.skydns.local`, and a name matches
 * all records below it.
 *
 * Supports wildcards, case-insensitive field names, groups, weights as percentages, SRV target names and `targetstrip`.
 */
import { isIP } from 'node:net'
import type { ReadBudget } from '../../catalog/read-budget.ts'
import type { DnsEndpoint, NameMatch } from './endpoint.ts'

export const SKYDNS_DIRECTORY = '/skydns'

/** The most records for one name. Further records are omitted. */
const RECORDS_MAX = 10_000
/** The longest value that is parsed as a record. */
const CHARS_MAX = 64 * 1024
const PRIORITY_DEFAULT = 10
const WEIGHT_DEFAULT = 100
/** Source: RFC 2181, 8. */
const TTL_MAX = 2 ** 31 - 1

/** A directory. Each child is in either `subdirectories` or `values`. */
export interface SkydnsDirectory {
  readonly subdirectories: ByName<SkydnsDirectory>
  readonly values: ByName<string>
}

export interface ByName<T> {
  get(name: string): T | undefined
  /** May include names for which `get` returns undefined. */
  keys(): Iterable<string>
}

/** A parsed SkyDNS record. */
interface SkyRecord extends DnsEndpoint {
  /** The segments of the record's path, starting with the top-level domain. */
  readonly path: readonly string[]
  readonly group: string
}

/**
 * @param labels The labels of the full name, in lower case.
 * @param ttl The default TTL of records, in seconds.
 * @returns Undefined if the name does not exist.
 */
export function findSkydns(
  top: SkydnsDirectory,
  labels: readonly string[],
  ttl: number,
  budget?: ReadBudget,
): NameMatch | undefined {
  const parts = labels.toReversed()
  const wildcardAt = parts.findIndex(isWildcard)
  let folder = top
  for (const [at, part] of parts.slice(0, wildcardAt < 0 ? parts.length : wildcardAt).entries()) {
    const below = folder.subdirectories.get(part)
    if (below === undefined) {
      // If the path ends at a key instead of a directory, that key's record is the answer, whatever wildcards follow.
      const value = at === parts.length - 1 || at === wildcardAt - 1 ? folder.values.get(part) : undefined
      const record = value === undefined ? undefined : recordOf(parts.slice(0, at + 1), value, ttl)
      return value === undefined ? undefined : toMatch(record === undefined ? [] : [record])
    }
    folder = below
  }
  const records: SkyRecord[] = []
  const seen = new Set<string>()
  for (const [path, value] of valuesBelow(
    folder,
    parts.slice(0, wildcardAt < 0 ? parts.length : wildcardAt),
    parts,
    budget,
  )) {
    const record = recordOf(path, value, ttl)
    if (record === undefined) continue
    const { host, port, priority, weight, texts } = record
    const text = JSON.stringify([host, port, priority, weight, texts])
    if (seen.has(text)) continue
    seen.add(text)
    records.push(record)
    if (records.length === RECORDS_MAX) break
  }
  return records.length === 0 && wildcardAt >= 0 ? undefined : toMatch(records)
}

/**
 * Yields the values sorted by name, so that every server truncates a long answer at the same place.
 * @param parts The segments with which a path must begin. They may include wildcards.
 */
function* valuesBelow(
  folder: SkydnsDirectory,
  path: readonly string[],
  parts: readonly string[],
  budget: ReadBudget | undefined,
): Generator<readonly [readonly string[], string]> {
  const part = parts[path.length] ?? '*'
  const sorted = <T>(entries: ByName<T>): readonly (readonly [string, T])[] => {
    const selected: [string, T][] = []
    for (const name of isWildcard(part) ? entries.keys() : [part]) {
      const entry = entries.get(name)
      if (budget?.take(typeof entry === 'string' ? entry : undefined) === false) break
      if (entry !== undefined) selected.push([name, entry])
    }
    return selected.sort(([one], [other]) => (one < other ? -1 : 1))
  }
  if (path.length + 1 >= parts.length) for (const [name, value] of sorted(folder.values)) yield [[...path, name], value]
  for (const [name, below] of sorted(folder.subdirectories)) yield* valuesBelow(below, [...path, name], parts, budget)
}

function isWildcard(part: string): boolean {
  return part === '*' || part === 'any'
}

function toMatch(records: readonly SkyRecord[]): NameMatch {
  const group = groupOf(records)
  const sums = new Map<number, number>()
  for (const { priority, weight } of group) sums.set(priority, (sums.get(priority) ?? 0) + weight)
  const endpoints = group.map((record) => {
    const share = Math.floor((100 * record.weight) / (sums.get(record.priority) ?? 1))
    return { ...record, weight: share }
  })
  return { endpoints, usesPriorities: false }
}

/**
 * Takes the group of the record with the shortest path, and keeps the records that have this group or no group. If the shortest paths have
 * different groups, all records are kept.
 */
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

/** Returns undefined if the value is not a valid record. */
function recordOf(path: readonly string[], value: string, ttl: number): SkyRecord | undefined {
  if (value.length > CHARS_MAX) return undefined
  const fields = fieldsOf(value)
  if (fields === undefined) return undefined
  const { text, group } = fields
  const host = typeof fields['host'] === 'string' ? fields['host'].replace(/\.$/, '') : ''
  // A key with a dot or a capital letter in its path cannot be queried. So its SRV target is a name that encodes the IP address.
  const ownName = path.some((part) => /[.A-Z]/.test(part)) ? [] : path.toReversed()
  return {
    path,
    host,
    port: positiveIntegerOr(fields['port'], 0),
    priority: positiveIntegerOr(fields['priority'], PRIORITY_DEFAULT),
    weight: positiveIntegerOr(fields['weight'], WEIGHT_DEFAULT),
    ttl: positiveIntegerOr(fields['ttl'], ttl, TTL_MAX),
    texts: typeof text === 'string' && text !== '' ? [text] : [],
    group: typeof group === 'string' ? group : '',
    target: stripLabels(isIP(host) === 0 ? host.split('.') : ownName, positiveIntegerOr(fields['targetstrip'], 0)).join(
      '.',
    ),
  }
}

/**
 * Parses a JSON object and lower-cases its field names: Go reads `Host` as `host`, and SkyDNS's own examples use both. Returns undefined if
 * the value is not an object.
 */
function fieldsOf(value: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const parsed: unknown = JSON.parse(value)
    if (typeof parsed !== 'object' || parsed === null) return undefined
    const present = Object.entries(parsed).filter(([, field]) => field !== null)
    return Object.fromEntries(present.map(([name, field]) => [name.toLowerCase(), field]))
  } catch {
    return undefined
  }
}

/** Removes the first `count` labels, unless that would remove all of them. */
function stripLabels(labels: readonly string[], count: number): readonly string[] {
  return count < labels.length ? labels.slice(count) : labels
}

/** 0 counts as unset, as in Go. */
function positiveIntegerOr(field: unknown, fallback: number, max = 65_535): number {
  return Number.isInteger(field) && (field as number) > 0 && (field as number) <= max ? (field as number) : fallback
}
