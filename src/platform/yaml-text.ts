/**
 * Parses YAML files with size limits, and reports errors as one sentence with a line number.
 *
 * Oversized files are rejected before the library parses them, which takes seconds and hundreds of megabytes per megabyte of input.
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

/** The most keys in one map. muster has fewer than 200 options in all. */
const MAP_KEYS_MAX = 1_000
/** The most items in one list. */
const LIST_ITEMS_MAX = 10_000
/**
 * Whitespace is not counted. A service of ten lines has 50 tokens, and a file may have 10,000 services. Each token can take 600 bytes of
 * heap.
 */
const TOKENS_MAX = 600_000
/** The limit after expanding aliases, since a few lines can expand to billions of values. */
const EXPANDED_VALUES_MAX = 1_000_000
const EXPANDED_CHARS_MAX = 16 * 1024 * 1024
/** The nesting depth of maps, pairs and lists. This also stops an alias inside its own anchor. */
const DEPTH_MAX = 100

const TOO_DEEP = 'lists or maps are nested too deeply; is it the right file?'
const TOO_MANY_KEYS = `a map has more than ${MAP_KEYS_MAX} keys; is it the right file?`
const TOO_MANY_ITEMS = `a list has more than ${LIST_ITEMS_MAX} items; is it the right file?`

export type YamlOptions = ParseOptions & DocumentOptions & SchemaOptions

/** Parses one document, and replaces each alias with its node. @throws Error with one sentence that is meant to follow the file's name. */
export function readYaml(source: string, options: YamlOptions = {}): Document {
  const { document, errorAt } = parse(source, options)
  // The library would search the document for each alias, which takes quadratic time.
  const anchors = new Map<string, Node>()
  const anchored = new Set<Node>()
  let values = 0
  let chars = 0
  visit(document, {
    Alias: (_, alias) => {
      const node = anchors.get(alias.source)
      if (node === undefined) throw errorAt(alias, 'this alias has no anchor; if it is text, put it in quotes')
      return node
    },
    Value: (_, node, path) => {
      // A node is visited again for each of its aliases, and its anchor name may have been reused by then.
      if (node.anchor !== undefined && !anchored.has(node)) {
        anchored.add(node)
        anchors.set(node.anchor, node)
      }
      chars += isScalar(node) ? (node.source?.length ?? 0) : 0
      if (path.length > DEPTH_MAX) throw errorAt(node, TOO_DEEP)
      if (++values > EXPANDED_VALUES_MAX) throw errorAt(node, tooManyAliases(EXPANDED_VALUES_MAX, 'values'))
      if (chars > EXPANDED_CHARS_MAX) throw errorAt(node, tooManyAliases(EXPANDED_CHARS_MAX, 'characters'))
    },
  })
  return document
}

/** Parses one document and keeps its aliases, so that it can be edited and written back. */
export function readYamlToEdit(source: string, options: YamlOptions): Document {
  return parse(source, options).document
}

interface ParsedYaml {
  readonly document: Document
  readonly errorAt: (node: Node, reason: string) => Error
}

function parse(source: string, options: YamlOptions): ParsedYaml {
  // YAML counts a lone CR as the end of a line, and the library does not.
  const text = source.includes('\n') ? source : source.replaceAll('\r', '\n')
  refuseLargeCollections(text)
  refuseManyTokens(text)
  const lineCounter = new LineCounter()
  const document = withoutStackTraces(() =>
    parseDocument(text, { ...options, lineCounter, prettyErrors: false, uniqueKeys: false }),
  )
  const errorAtOffset = (at: number, reason: string): Error =>
    new Error(`line ${lineCounter.linePos(at).line}: ${reason}`)
  const errorAt = (node: Node, reason: string): Error => errorAtOffset(node.range?.[0] ?? 0, reason)
  const [error] = document.errors
  if (error !== undefined)
    throw errorAtOffset(error.pos[0], /call stack/.test(error.message) ? TOO_DEEP : error.message)
  visit(document, {
    Collection: (_, node, path) => {
      if (path.length > DEPTH_MAX) throw errorAt(node, TOO_DEEP)
      if (isSeq(node) && node.items.length > LIST_ITEMS_MAX) throw errorAt(node, TOO_MANY_ITEMS)
      if (!isMap(node)) return
      const names = new Set<unknown>()
      for (const { key } of node.items) {
        const name = isScalar(key) ? key.value : key
        const errorNode = isScalar(key) ? key : node
        if (names.has(name)) throw errorAt(errorNode, `"${String(name)}" is there twice`)
        names.add(name)
        if (names.size > MAP_KEYS_MAX) throw errorAt(errorNode, TOO_MANY_KEYS)
      }
    },
  })
  return { document, errorAt }
}

function tooManyAliases(max: number, what: string): string {
  return `with its aliases the file stands for more than ${max} ${what}; use fewer of them, or split the file`
}

function refuseManyTokens(text: string): void {
  let tokens = 0
  let depth = 0
  for (const { type, line } of yamlTokens(text)) {
    if (/^flow-.*-start/.test(type) && ++depth > DEPTH_MAX) throw new Error(`line ${line}: ${TOO_DEEP}`)
    if (/^flow-.*-end/.test(type)) depth -= 1
    if (type !== 'space' && type !== 'text' && ++tokens > TOKENS_MAX)
      throw new Error(`line ${line}: there are more than ${TOKENS_MAX} tokens; is it the right file? If so, split it`)
  }
}

/** Counts the keys and items of block collections by their indentation. Flow collections are counted when they are parsed. */
function refuseLargeCollections(text: string): void {
  /** For each column, the number of keys and items in the map and list that are open there. */
  const keys: number[] = []
  const items: number[] = []
  for (const [at, line] of text.split('\n').entries()) {
    const [indent = ''] = /^ *(?:- +)*/.exec(line) ?? []
    const dash = indent.indexOf('-')
    const isKey = /:(\s|$)/.test(line)
    if (!isKey && dash < 0) continue
    const from = dash < 0 ? indent.length : dash
    items.length = Math.min(items.length, from + 1)
    keys.length = Math.min(keys.length, dash < 0 ? from + 1 : from)
    if (dash >= 0) items[dash] = (items[dash] ?? 0) + 1
    if (isKey) keys[indent.length] = (keys[indent.length] ?? 0) + 1
    if ((keys[indent.length] ?? 0) > MAP_KEYS_MAX) throw new Error(`line ${at + 1}: ${TOO_MANY_KEYS}`)
    if ((items[from] ?? 0) > LIST_ITEMS_MAX) throw new Error(`line ${at + 1}: ${TOO_MANY_ITEMS}`)
  }
}
