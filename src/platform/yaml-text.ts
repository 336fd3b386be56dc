/**
 * YAML that people wrote, within bounds.
 *
 * Owns: one sentence with a line for what is wrong, and that a file far beyond its purpose is refused before the library has worked on it:
 * that takes seconds for a megabyte, and with the keys of one map their number squared.
 */
import {
  type Document,
  type DocumentOptions,
  isScalar,
  LineCounter,
  type ParseOptions,
  parseDocument,
  type SchemaOptions,
  visit,
} from 'yaml'

/** Keys in one map. All options there are come to less than 200. */
const MAP_KEYS_MAX = 1_000
/** Items in one list. */
const LIST_ITEMS_MAX = 10_000

/** Parses one document. @throws Error with one sentence, which goes behind the name of the file. */
export function readYaml(source: string, options: ParseOptions & DocumentOptions & SchemaOptions = {}): Document {
  // YAML counts a lone CR as the end of a line, and the library does not.
  const text = source.includes('\n') ? source : source.replaceAll('\r', '\n')
  refuseCrowded(text)
  const lineCounter = new LineCounter()
  const document = parseDocument(text, { ...options, lineCounter, prettyErrors: false, uniqueKeys: false })
  const lineOf = (at: number | undefined): string => `line ${lineCounter.linePos(at ?? 0).line}`
  const [error] = document.errors
  if (error !== undefined) {
    const reason = /call stack/.test(error.message) ? 'lists or maps are nested too deeply' : error.message
    throw new Error(`${lineOf(error.pos[0])}: ${reason}`)
  }
  visit(document, {
    Map: (_, { items }) => {
      const names = new Set<unknown>()
      for (const { key } of items) {
        const name = isScalar(key) ? key.value : key
        const at = isScalar(key) ? key.range?.[0] : undefined
        if (names.has(name)) throw new Error(`${lineOf(at)}: "${String(name)}" is there twice`)
        names.add(name)
        if (names.size > MAP_KEYS_MAX) throw new Error(`${lineOf(at)}: ${TOO_MANY_KEYS}`)
      }
    },
  })
  return document
}

const TOO_MANY_KEYS = `a map has more than ${MAP_KEYS_MAX} keys; is it the right file?`

/** Counts what stands below each other at one indentation. Maps and lists in braces are counted when they are parsed. */
function refuseCrowded(text: string): void {
  /** By column: keys of the map, and items of the list, that is open there. */
  const keys: number[] = []
  const items: number[] = []
  for (const [at, line] of text.split('\n').entries()) {
    const [lead = ''] = /^ *(?:- +)*/.exec(line) ?? []
    const dash = lead.indexOf('-')
    const isKey = /:(\s|$)/.test(line)
    if (!isKey && dash < 0) continue
    const from = dash < 0 ? lead.length : dash
    items.length = Math.min(items.length, from + 1)
    keys.length = Math.min(keys.length, dash < 0 ? from + 1 : from)
    if (dash >= 0) items[dash] = (items[dash] ?? 0) + 1
    if (isKey) keys[lead.length] = (keys[lead.length] ?? 0) + 1
    if ((keys[lead.length] ?? 0) > MAP_KEYS_MAX) throw new Error(`line ${at + 1}: ${TOO_MANY_KEYS}`)
    if ((items[from] ?? 0) > LIST_ITEMS_MAX) {
      throw new Error(`line ${at + 1}: a list has more than ${LIST_ITEMS_MAX} items; is it the right file?`)
    }
  }
}
