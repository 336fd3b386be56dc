/** The keys and values of one version of a rollout group's configuration, and how they are stored. */
import { createHash } from 'node:crypto'
import { cohortKeysOf, RECORD_TTL_SECONDS } from './records.ts'
import type { RolloutWrite } from './writes.ts'

const ID_CHARS = 32

export type KeyValuePairs = readonly (readonly [key: string, value: string])[]

export interface VersionSettings {
  /** The version id: a hash of `text`. */
  readonly id: string
  /** By followed path. */
  readonly values: ReadonlyMap<string, KeyValuePairs>
  /** `values` as JSON, with the pairs of each path sorted by key. */
  readonly text: string
}

export function settingsOf(values: ReadonlyMap<string, KeyValuePairs>): VersionSettings {
  const text = JSON.stringify(
    [...values].map(([path, pairs]) => [path, pairs.toSorted(([a], [b]) => (a < b ? -1 : 1))]),
  )
  return { id: hashOf(text), values, text }
}

export function mapPairs(
  { values }: VersionSettings,
  change: (pairs: KeyValuePairs, path: string) => KeyValuePairs,
): VersionSettings {
  return settingsOf(new Map([...values].map(([path, pairs]) => [path, change(pairs, path)])))
}

export function hashOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, ID_CHARS)
}

/**
 * Returns the writes that store a version. @param count The number of parts to split it into, for members with a small `--max-value-bytes`.
 */
export function settingsToWrites(directory: string, { id, text }: VersionSettings, count = 1): readonly RolloutWrite[] {
  const parts = count === 1 ? [text] : (text.match(new RegExp(`.{1,${Math.ceil(text.length / count)}}`, 'gsu')) ?? [])
  return parts.map((value, at) => ({ action: 'set', key: partKey(directory, id, at), value, ttl: RECORD_TTL_SECONDS }))
}

/** Reassembles a version from its stored parts. Returns undefined if `stored` does not contain it. */
export function loadSettings(
  stored: ReadonlyMap<string, string>,
  directory: string,
  id: string,
): VersionSettings | undefined {
  // The hash identifies the last part, because leftover parts of an earlier split may follow it.
  const hash = createHash('sha256')
  for (let at = 0, text = ''; ; at += 1) {
    const part = stored.get(partKey(directory, id, at))
    if (part === undefined) return undefined
    text += part
    if (hash.update(part).copy().digest('hex').slice(0, ID_CHARS) === id)
      return { id, text, values: new Map(JSON.parse(text)) }
  }
}

function partKey(directory: string, id: string, at: number): string {
  return cohortKeysOf(directory).values(at === 0 ? id : `${id}.${at}`)
}
