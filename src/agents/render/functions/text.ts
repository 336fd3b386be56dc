/**
 * confd's template functions for strings: paths, splitting, joining, case, base64 and JSON.
 */
import { CHAR_BYTES, ITEM_BYTES, type RenderBudget } from '../template/budget.ts'
import { FunctionError } from '../template/errors.ts'
import type { TemplateFunction } from '../template/functions.ts'
import { detachString, TextBuilder, transformChunks } from '../template/text-builder.ts'
import { textOfBytes } from '../template/values.ts'
import { baseOf, dirOf } from './glob.ts'
import { parseJson } from './json.ts'

/** V8 searches for a string of up to this length in linear time. For a longer one, the time may be the product of both lengths. */
const LINEAR_SEARCH_CHARS_MAX = 250

export const TEXT_FUNCTIONS: ReadonlyMap<string, TemplateFunction> = new Map<string, TemplateFunction>([
  ['base', { parameters: ['string'], argumentCost: 'perCharacter', run: ([path]) => baseOf(String(path)) }],
  ['dir', { parameters: ['string'], argumentCost: 'perCharacter', run: ([path]) => dirOf(String(path)) }],
  [
    'split',
    {
      parameters: ['string', 'string'],
      run: ([text, separator], budget) => split(String(text), String(separator), budget),
    },
  ],
  [
    'join',
    {
      parameters: ['strings', 'string'],
      run: ([list, separator], budget) => join(list as string[], String(separator), budget),
    },
  ],
  [
    'replace',
    {
      parameters: ['string', 'string', 'string', 'int'],
      run: ([text, from, to, count], budget) => replace(String(text), String(from), String(to), Number(count), budget),
    },
  ],
  ['toUpper', caseFunction((char) => char.toUpperCase())],
  ['toLower', caseFunction((char) => char.toLowerCase())],
  [
    'contains',
    {
      parameters: ['string', 'string'],
      run: ([text, part], budget) => find(String(text), String(part), 0, budget) >= 0,
    },
  ],
  ['trimSuffix', { parameters: ['string', 'string'], run: ([text, end]) => trimSuffix(String(text), String(end)) }],
  ['base64Encode', { parameters: ['string'], run: ([text], budget) => encode(String(text), budget) }],
  ['base64Decode', { parameters: ['string'], run: ([text], budget) => decode(String(text), budget) }],
  ['json', { parameters: ['string'], run: ([text], budget) => parseJson(String(text), 'object', budget) }],
  ['jsonArray', { parameters: ['string'], run: ([text], budget) => parseJson(String(text), 'array', budget) }],
])

/** Like `indexOf`, but charges the budget for each partial match. */
function find(text: string, part: string, from: number, budget: RenderBudget): number {
  if (part.length <= LINEAR_SEARCH_CHARS_MAX) return text.indexOf(part, from)
  const head = part.slice(0, LINEAR_SEARCH_CHARS_MAX)
  for (let at = text.indexOf(head, from); at >= 0; at = text.indexOf(head, at + 1)) {
    budget.chargeScan(part.length)
    if (text.slice(at, at + part.length) === part) return at
  }
  return -1
}

/** The index after the code point that starts at `at`. */
function afterChar(text: string, at: number): number {
  return at + ((text.codePointAt(at) ?? 0) > 0xffff ? 2 : 1)
}

function split(text: string, separator: string, budget: RenderBudget): string[] {
  const parts: string[] = []
  for (let at = 0; separator === '' ? at < text.length : at <= text.length;) {
    const found = separator === '' ? afterChar(text, at) : find(text, separator, at, budget)
    const end = found < 0 ? text.length : found
    budget.spend(0.5)
    budget.requireFreeBytes(parts.length * ITEM_BYTES + end * CHAR_BYTES)
    parts.push(detachString(text.slice(at, end)))
    at = end + separator.length
  }
  return parts
}

function join(parts: readonly string[], separator: string, budget: RenderBudget): string {
  const text = new TextBuilder(budget)
  parts.forEach((part, at) => {
    if (at > 0) text.add(separator)
    text.add(part)
  })
  return text.finish()
}

/** Replaces the first `count` occurrences, or all if `count` is negative. An empty `from` matches before each character and at the end. */
function replace(text: string, from: string, to: string, count: number, budget: RenderBudget): string {
  const result = new TextBuilder(budget)
  let at = 0
  for (let done = 0; done !== count; done += 1) {
    const found = from === '' && done > 0 ? afterChar(text, at) : find(text, from, at, budget)
    if (found < 0 || found > text.length) break
    result.add(text.slice(at, found))
    result.add(to)
    at = found + from.length
  }
  result.add(text.slice(at))
  return result.finish()
}

/** Converts case letter by letter, as Go does. A letter that would become two, such as the German sharp s, is unchanged. */
function caseFunction(change: (char: string) => string): TemplateFunction {
  const changeChunk = (chunk: string, budget: RenderBudget): string => {
    if (!/[^\0-\x7f]/.test(chunk)) return change(chunk)
    budget.spend(chunk.length)
    return Array.from(chunk, (char) => {
      const changed = change(char)
      return changed.length === afterChar(changed, 0) ? changed : char
    }).join('')
  }
  return {
    parameters: ['string'],
    run: ([text], budget) => transformChunks(String(text), budget, (chunk) => changeChunk(chunk, budget)),
  }
}

function trimSuffix(text: string, end: string): string {
  return end !== '' && text.endsWith(end) ? text.slice(0, -end.length) : text
}

function encode(text: string, budget: RenderBudget): string {
  const chars = (Buffer.byteLength(text) * 4) / 3
  budget.chargeScan(chars)
  budget.requireFreeBytes(chars * CHAR_BYTES)
  return Buffer.from(text).toString('base64')
}

function decode(text: string, budget: RenderBudget): string {
  const plain = transformChunks(text, budget, (chunk) => chunk.replace(/[\r\n]/g, ''))
  // Node.js would silently skip invalid characters.
  if (plain.length % 4 !== 0 || /[^A-Za-z0-9+/]/.test(plain.replace(/==?$/, '')))
    throw new FunctionError('illegal base64 data')
  return textOfBytes(Buffer.from(plain, 'base64'))
}
