/**
 * confd's functions on text: paths, cutting, joining, case, base64, JSON.
 */
import { type Budget, CHAR_BYTES, ITEM_BYTES } from '../template/budget.ts'
import { FunctionError } from '../template/errors.ts'
import type { TemplateFunction } from '../template/functions.ts'
import { detached, rewritten, TextBuilder } from '../template/text-builder.ts'
import { textOfBytes } from '../template/values.ts'
import { baseOf, dirOf } from './glob.ts'
import { parseJson } from './json.ts'

/** V8 finds text of up to this length in linear time. For more it may take the product of both lengths. */
const SOUGHT_CHARS_MAX = 250

export const TEXT_FUNCTIONS: ReadonlyMap<string, TemplateFunction> = new Map<string, TemplateFunction>([
  ['base', { parameters: ['string'], reads: 'closely', run: ([path]) => baseOf(String(path)) }],
  ['dir', { parameters: ['string'], reads: 'closely', run: ([path]) => dirOf(String(path)) }],
  ['split', { parameters: ['string', 'string'], run: ([text, by], budget) => split(String(text), String(by), budget) }],
  [
    'join',
    { parameters: ['strings', 'string'], run: ([list, by], budget) => join(list as string[], String(by), budget) },
  ],
  [
    'replace',
    {
      parameters: ['string', 'string', 'string', 'int'],
      run: ([text, from, to, count], budget) => replace(String(text), String(from), String(to), Number(count), budget),
    },
  ],
  ['toUpper', eachChar((char) => char.toUpperCase())],
  ['toLower', eachChar((char) => char.toLowerCase())],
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

/** As `indexOf`, but each false start is paid for. */
function find(text: string, part: string, from: number, budget: Budget): number {
  if (part.length <= SOUGHT_CHARS_MAX) return text.indexOf(part, from)
  const head = part.slice(0, SOUGHT_CHARS_MAX)
  for (let at = text.indexOf(head, from); at >= 0; at = text.indexOf(head, at + 1)) {
    budget.scan(part.length)
    if (text.slice(at, at + part.length) === part) return at
  }
  return -1
}

/** The end of the character that begins here. */
function afterChar(text: string, at: number): number {
  return at + ((text.codePointAt(at) ?? 0) > 0xffff ? 2 : 1)
}

function split(text: string, by: string, budget: Budget): string[] {
  const parts: string[] = []
  for (let at = 0; by === '' ? at < text.length : at <= text.length; ) {
    const found = by === '' ? afterChar(text, at) : find(text, by, at, budget)
    const end = found < 0 ? text.length : found
    budget.spend(0.5)
    budget.need(parts.length * ITEM_BYTES + end * CHAR_BYTES)
    parts.push(detached(text.slice(at, end)))
    at = end + by.length
  }
  return parts
}

function join(parts: readonly string[], by: string, budget: Budget): string {
  const text = new TextBuilder(budget)
  parts.forEach((part, at) => {
    if (at > 0) text.add(by)
    text.add(part)
  })
  return text.finish()
}

/** The first `count` places, all with a negative one; an empty text stands before each character and at the end. */
function replace(text: string, from: string, to: string, count: number, budget: Budget): string {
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

/** Letter by letter, as Go does: where a letter would become two (German sharp s), it stays. */
function eachChar(change: (char: string) => string): TemplateFunction {
  const changeChunk = (chunk: string, budget: Budget): string => {
    if (!/[^\0-\x7f]/.test(chunk)) return change(chunk)
    budget.spend(chunk.length)
    return Array.from(chunk, (char) => {
      const changed = change(char)
      return changed.length === afterChar(changed, 0) ? changed : char
    }).join('')
  }
  return {
    parameters: ['string'],
    run: ([text], budget) => rewritten(String(text), budget, (chunk) => changeChunk(chunk, budget)),
  }
}

function trimSuffix(text: string, end: string): string {
  return end !== '' && text.endsWith(end) ? text.slice(0, -end.length) : text
}

function encode(text: string, budget: Budget): string {
  const chars = (Buffer.byteLength(text) * 4) / 3
  budget.scan(chars)
  budget.need(chars * CHAR_BYTES)
  return Buffer.from(text).toString('base64')
}

function decode(text: string, budget: Budget): string {
  const plain = rewritten(text, budget, (chunk) => chunk.replace(/[\r\n]/g, ''))
  // Node.js would skip what does not belong there.
  if (plain.length % 4 !== 0 || /[^A-Za-z0-9+/]/.test(plain.replace(/==?$/, '')))
    throw new FunctionError('illegal base64 data')
  return textOfBytes(Buffer.from(plain, 'base64'))
}
