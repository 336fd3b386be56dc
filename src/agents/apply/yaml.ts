/** Parses the documents of a YAML file. The failsafe schema keeps the source text of each scalar. */
import {
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  parseAllDocuments,
  type Scalar,
  visit,
  type YAMLMap,
} from 'yaml'
import { collection, DEPTH_MAX, type DocumentNode, type NodeType, scalar } from '../../document/node.ts'
import { typeInYaml } from '../../document/scalars.ts'
import { withoutStackTraces, type YamlToken, yamlTokens } from '../../platform/yaml-tokens.ts'
import { LineError } from './errors.ts'
import {
  addUniqueName,
  countOccurrences,
  DocumentBudget,
  KEYS_MAX,
  QUOTED_CHARS_MAX,
  TOKENS_MAX,
  tooDeepError,
  tooManyError,
} from './limits.ts'

/** The tags whose meaning a document can represent. */
const SUPPORTED_TAGS = /^tag:yaml\.org,2002:(str|int|float|bool|null|timestamp|map|seq)$/
const DOCUMENTS_MAX = 1000

/** Empty documents are left out. @throws LineError */
export function readYamlDocuments(text: string): readonly DocumentNode[] {
  checkYamlLimits([text])
  const lines = new LineCounter()
  const options = { schema: 'failsafe', lineCounter: lines, prettyErrors: false, uniqueKeys: false }
  const reader = new YamlReader(lines)
  return withoutStackTraces(() => [...parseAllDocuments(text, options)]).flatMap(
    (document) => reader.read(document) ?? [],
  )
}

/** @param parts The text of a file, cut only before a line that begins a name or a list item. @throws LineError */
export function checkYamlLimits(parts: readonly string[]): void {
  let tokens = 0
  let keys = 0
  let depth = 0
  let documents = 0
  let quoted = 0
  for (const { type, source, line } of tokensOf(parts)) {
    if (/^flow-.*-start/.test(type) && ++depth > DEPTH_MAX + 1) throw tooDeepError(line)
    if (/^flow-.*-end/.test(type)) depth -= 1
    if (type === 'doc-mode' && ++documents > DOCUMENTS_MAX) throw tooManyError(line, DOCUMENTS_MAX, 'documents')
    if (/-ind$|^comma$/.test(type) && ++keys > 2 * KEYS_MAX) throw tooManyError(line, KEYS_MAX, 'keys')
    if (type !== 'text' && ++tokens > TOKENS_MAX) throw tooManyError(line, TOKENS_MAX, 'tokens')
    if (type === 'double-quoted-scalar') quoted += source.length
    if (type === 'single-quoted-scalar') quoted += countOccurrences("''", source) * 2
    if (quoted > QUOTED_CHARS_MAX) throw tooManyError(line, QUOTED_CHARS_MAX, 'characters in quotes')
  }
}

function* tokensOf(parts: readonly string[]): Generator<YamlToken, void, void> {
  for (const [at, part] of parts.entries()) {
    // The lexer begins a document at the start of every text.
    for (const token of yamlTokens(part)) if (at === 0 || token.type !== 'doc-mode') yield token
  }
}

type YamlFields = ReadonlyMap<string, readonly [key: Scalar, value: unknown]>

class YamlReader {
  readonly #lines: LineCounter
  readonly #budget = new DocumentBudget()
  /** The node that each alias refers to. The library would walk the whole document for each alias. */
  readonly #aliasTargets = new Map<unknown, unknown>()
  readonly #fieldsByMap = new Map<YAMLMap, YamlFields>()
  #mergedCount = 0

  constructor(lines: LineCounter) {
    this.#lines = lines
  }

  read(document: Document): DocumentNode | undefined {
    const [error] = document.errors
    if (error !== undefined)
      throw new LineError(this.#lines.linePos(error.pos[0]).line, 'this is not YAML', error.message)
    const anchors = new Map<string, unknown>()
    visit(document, {
      Node: (_, node) => {
        if (isAlias(node)) this.#aliasTargets.set(node, anchors.get(node.source))
        else if (node.anchor !== undefined) anchors.set(node.anchor, node)
      },
    })
    const top = document.contents
    if (isMap(top) || isSeq(top)) return this.#nodeOf('', top, 0)
    if (top === null || (isScalar(top) && !top.source)) return undefined
    throw new LineError(this.#lineOf(top), 'expected names with values, such as "port: 8080"')
  }

  #nodeOf(name: string, given: unknown, depth: number): DocumentNode {
    const node = this.#resolve(given)
    const text = isScalar(node) ? (node.source ?? '') : ''
    this.#budget.countNode(this.#lineOf(given), depth, text)
    if (isSeq(node))
      return collection(
        name,
        'list',
        node.items.map((item, at) => this.#nodeOf(String(at), item, depth + 1)),
      )
    if (!isMap(node)) return scalar(name, isScalar(node) ? typeOf(node) : 'null', text)
    const children = [...this.#fieldsOf(node, 0)].map(([field, [key, value]]) => ({
      ...this.#nodeOf(field, value, depth + 1),
      isNameBare: field !== '' && typeOf(key) !== 'text',
    }))
    return collection(name, 'map', children)
  }

  /** The fields of a map, including those merged by `<<`. The map's own fields win. */
  #fieldsOf(map: YAMLMap, depth: number): YamlFields {
    const known = this.#fieldsByMap.get(map)
    if (known !== undefined) return known
    if (depth > DEPTH_MAX) throw tooDeepError(this.#lineOf(map))
    const fields = new Map<string, readonly [Scalar, unknown]>()
    const seen = new Map<string, number>()
    for (const { key, value } of map.items) {
      if (!isScalar(key)) throw new LineError(this.#lineOf(key), 'a name must be plain text')
      const name = key.source ?? ''
      addUniqueName(seen, name, this.#lineOf(key))
      if (name !== '<<' || key.type !== 'PLAIN') fields.set(name, [key, value])
      else {
        for (const source of isSeq(value) ? value.items : [value])
          for (const [field, pair] of this.#mergeSourceFields(source, depth))
            if (!fields.has(field)) fields.set(field, pair)
      }
    }
    this.#fieldsByMap.set(map, fields)
    return fields
  }

  #mergeSourceFields(source: unknown, depth: number): YamlFields {
    const map = this.#resolve(source)
    if (!isMap(map)) throw new LineError(this.#lineOf(source), '"<<" can only bring in maps')
    const fields = this.#fieldsOf(map, depth + 1)
    this.#mergedCount += fields.size
    if (this.#mergedCount > TOKENS_MAX) throw tooManyError(this.#lineOf(source), TOKENS_MAX, 'merged names')
    return fields
  }

  #resolve(given: unknown): unknown {
    const node = isAlias(given) ? this.#aliasTargets.get(given) : given
    if (isAlias(given) && node === undefined)
      throw new LineError(
        this.#lineOf(given),
        'this alias has no anchor; if it is text, put it in quotes',
        `*${given.source}`,
      )
    const tag = (node as { readonly tag?: string } | null)?.tag
    if (tag === undefined || SUPPORTED_TAGS.test(tag)) return node
    throw new LineError(this.#lineOf(node), 'this tag has no meaning here; if it is text, put it in quotes', tag)
  }

  #lineOf(node: unknown): number {
    return this.#lines.linePos((node as { readonly range?: readonly number[] } | null)?.range?.[0] ?? 0).line
  }
}

function typeOf({ tag, type, source = '' }: Scalar): NodeType {
  return (tag === undefined ? type !== 'PLAIN' : tag.endsWith(':str')) ? 'text' : typeInYaml(source)
}
