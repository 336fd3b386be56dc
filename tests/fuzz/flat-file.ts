/** Helpers for files of name-value pairs, shared by the fuzzers of `.env` and Java properties files. */
import assert from 'node:assert/strict'
import { LineError } from '../../src/agents/apply/errors.ts'
import { readText, type SourceOptions } from '../../src/agents/apply/source.ts'
import { collection, type DocumentNode, scalar } from '../../src/document/node.ts'

export const LONG_CHARS = 200_000

export type Pairs = readonly (readonly [name: string, value: string])[]

export function documentOf(pairs: Pairs): DocumentNode {
  return collection(
    '',
    'map',
    pairs.map(([name, value]) => scalar(name, 'text', value)),
  )
}

/** Undefined: the file is refused, and the error has a line. */
export function pairsIn(text: string, options: SourceOptions): Pairs | undefined {
  try {
    return readText(text, options).children.map(({ name, text }) => [name, text])
  } catch (error) {
    if (!(error instanceof LineError)) throw error
    assert.match(error.message, /^line \d+: /)
    return undefined
  }
}
