/**
 * YAML that people wrote, within bounds.
 *
 * Owns: one sentence with a line for what is wrong, and that a file far beyond its purpose is refused before the library has worked on it:
 * that takes seconds and hundreds of megabytes for one megabyte.
 */
import {
  type Document,
  type DocumentOptions,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  type ParseOptions,
  parseDocument,
  type SchemaOptions,
  visit,
} from 'yaml'
import { withoutStackTraces, yamlTokens } from './yaml-tokens.ts'

/** Keys in one map. All options there are come to less than 200. */
const MAP_KEYS_MAX = 1_000
/** Items in one list. */
const LIST_ITEMS_MAX = 10_000
/** Without blanks. A service of ten lines has 50, and a file may have 10,000 services. Each token can take 600 bytes of the heap. */
const TOKENS_MAX = 600_000
/** With each alias counted as what it stands for: a few lines can stand for billions of values. */
const EXPANDED_VALUES_MAX = 1_000_000
const EXPANDED_CHARS_MAX = 16 * 1024 * 1024
/** Of maps, their pairs and lists. An alias within its own anchor ends here too. */
const DEPTH_MAX = 100

const TOO_DEEP = 'lists or maps are nested too deeply; is it the right file?'
const TOO_MANY_KEYS = `a map has more than ${MAP_KEYS_MAX} keys; is it the right file?`
const TOO_MANY_ITEMS = `a list has more than ${LIST_ITEMS_MAX} items; is it the right file?`

export type YamlOptions = ParseOptions & DocumentOptions & SchemaOptions

/** One document, in which each alias has given way to its node. @throws Error with one sentence, which goes behind the name of the file. */
export function readYaml(source: string, options: YamlOptions = {}): Document {
  const { document, refusal } = parse(source, options)
  // The library would search the document for each alias, which takes quadratic time.
  const anchors = new Map<string, Node>()
  const anchored = new Set<Node>()
  let [values, chars] = [0, 0]
  visit(document, {
    Alias: (_, alias) => {
      const node = anchors.get(alias.source)
      if (node === undefined) throw refusal(alias, 'this alias has no anchor; if it is text, put it in quotes')
      return node
    },
    Value: (_, node, path) => {
      // A node comes by again for each of its aliases, and its name may be another's by then.
      if (node.anchor !== undefined && !anchored.has(node)) {
        anchored.add(node)
        anchors.set(node.anchor, node)
      }
      chars += isScalar(node) ? (node.source?.length ?? 0) : 0
      if (path.length > DEPTH_MAX) throw refusal(node, TOO_DEEP)
      if (++values > EXPANDED_VALUES_MAX) throw refusal(node, tooManyAliases(EXPANDED_VALUES_MAX, 'values'))
      if (chars > EXPANDED_CHARS_MAX) throw refusal(node, tooManyAliases(EXPANDED_CHARS_MAX, 'characters'))
    },
  })
  return document
}

/** The same with its aliases, to be changed and written back. */
export function readYamlToEdit(source: string, options: YamlOptions): Document {
  return parse(source, options).document
}

interface Parsed {
  readonly document: Document
  readonly refusal: (node: Node, reason: string) => Error
}

function parse(source: string, options: YamlOptions): Parsed {
  // YAML counts a lone CR as the end of a line, and the library does not.
  const text = source.includes('\n') ? source : source.replaceAll('\r', '\n')
  refuseCrowded(text)
  refuseManyTokens(text)
  const lineCounter = new LineCounter()
  const document = withoutStackTraces(() =>
    parseDocument(text, { ...options, lineCounter, prettyErrors: false, uniqueKeys: false }),
  )
  const refusalAt = (at: number, reason: string): Error => new Error(`line ${lineCounter.linePos(at).line}: ${reason}`)
  const refusal = (node: Node, reason: string): Error => refusalAt(node.range?.[0] ?? 0, reason)
  const [error] = document.errors
  if (error !== undefined) throw refusalAt(error.pos[0], /call stack/.test(error.message) ? TOO_DEEP : error.message)
  visit(document, {
    Collection: (_, node, path) => {
      if (path.length > DEPTH_MAX) throw refusal(node, TOO_DEEP)
      if (isSeq(node) && node.items.length > LIST_ITEMS_MAX) throw refusal(node, TOO_MANY_ITEMS)
      if (!isMap(node)) return
      const names = new Set<unknown>()
      for (const { key } of node.items) {
        const name = isScalar(key) ? key.value : key
        const place = isScalar(key) ? key : node
        if (names.has(name)) throw refusal(place, `"${String(name)}" is there twice`)
        names.add(name)
        if (names.size > MAP_KEYS_MAX) throw refusal(place, TOO_MANY_KEYS)
      }
    },
  })
  return { document, refusal }
}

function tooManyAliases(max: number, what: string): string {
  return `with its aliases the file stands for more than ${max} ${what}; use fewer of them, or split the file`
}

function refuseManyTokens(text: string): void {
  let [tokens, depth] = [0, 0]
  for (const { type, line } of yamlTokens(text)) {
    if (/^flow-.*-start/.test(type) && ++depth > DEPTH_MAX) throw new Error(`line ${line}: ${TOO_DEEP}`)
    if (/^flow-.*-end/.test(type)) depth -= 1
    if (type !== 'space' && type !== 'text' && ++tokens > TOKENS_MAX)
      throw new Error(`line ${line}: there are more than ${TOKENS_MAX} tokens; is it the right file? If so, split it`)
  }
}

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
    if ((items[from] ?? 0) > LIST_ITEMS_MAX) throw new Error(`line ${at + 1}: ${TOO_MANY_ITEMS}`)
  }
}
