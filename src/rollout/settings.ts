/** The keys and values of one version, and how they are stored. */
import { createHash } from 'node:crypto'
import type { Write } from './decide.ts'
import { KEPT_SECONDS, keysOf } from './records.ts'

const ID_CHARS = 32

export type Pairs = readonly (readonly [key: string, value: string])[]

export interface Settings {
  readonly id: string
  /** By followed path. */
  readonly values: ReadonlyMap<string, Pairs>
  readonly text: string
}

export function settingsOf(values: ReadonlyMap<string, Pairs>): Settings {
  const text = JSON.stringify(
    [...values].map(([path, pairs]) => [path, pairs.toSorted(([a], [b]) => (a < b ? -1 : 1))]),
  )
  return { id: hashOf(text), values, text }
}

export function withPairs({ values }: Settings, change: (pairs: Pairs, path: string) => Pairs): Settings {
  return settingsOf(new Map([...values].map(([path, pairs]) => [path, change(pairs, path)])))
}

export function hashOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, ID_CHARS)
}

/** @param count Of parts, for members with a small `--max-value-bytes`. */
export function savingOf(directory: string, { id, text }: Settings, count = 1): readonly Write[] {
  const parts = count === 1 ? [text] : (text.match(new RegExp(`.{1,${Math.ceil(text.length / count)}}`, 'gsu')) ?? [])
  return parts.map((value, at) => ({ action: 'set', key: partKey(directory, id, at), value, ttl: KEPT_SECONDS }))
}

/** Undefined: these keys do not hold that version. */
export function settingsIn(stored: ReadonlyMap<string, string>, directory: string, id: string): Settings | undefined {
  // Parts of an earlier split may follow the last one.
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
  return keysOf(directory).values(at === 0 ? id : `${id}.${at}`)
}
