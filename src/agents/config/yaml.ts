/** The keys of a YAML file. Every scalar is the text that was written: the failsafe schema knows no numbers, flags or null. */
import { type Document, isAlias, isMap, isScalar, isSeq, LineCounter, parseDocument, type YAMLMap } from 'yaml'
import { DEPTH_MAX, Entries, refuseTwice, tooDeep } from './entries.ts'
import { LineError } from './errors.ts'

/** These say nothing that text cannot hold. */
const PLAIN_TAGS = /^tag:yaml\.org,2002:(str|int|float|bool|null|timestamp|map|seq)$/

/** @throws LineError */
export function readYamlKeys(text: string): Entries {
  const lines = new LineCounter()
  const document = parseDocument(text, {
    schema: 'failsafe',
    lineCounter: lines,
    prettyErrors: false,
    uniqueKeys: false,
  })
  const [error] = document.errors
  if (error !== undefined) {
    const problem =
      error.code === 'MULTIPLE_DOCS' ? 'a second document begins; a file may hold only one' : error.message
    throw new LineError(lines.linePos(error.pos[0]).line, problem)
  }
  return new YamlKeys(document, lines).read()
}

class YamlKeys {
  readonly #document: Document
  readonly #lines: LineCounter
  readonly #entries = new Entries()
  /** Finding the anchor of an alias walks the whole document, and merging a map walks all that it merges. */
  readonly #resolved = new Map<unknown, unknown>()
  readonly #merged = new Map<YAMLMap, ReadonlyMap<string, unknown>>()

  constructor(document: Document, lines: LineCounter) {
    this.#document = document
    this.#lines = lines
  }

  read(): Entries {
    const top = this.#document.contents
    if (isMap(top)) this.#add([], top)
    else if (top !== null) throw new LineError(this.#lineOf(top), 'expected names with values, such as "port: 8080"')
    return this.#entries
  }

  #add(names: readonly string[], given: unknown): void {
    const line = this.#lineOf(given)
    const node = this.#resolve(given)
    if (names.length > DEPTH_MAX) throw tooDeep(line)
    if (!isMap(node) && !isSeq(node)) {
      this.#entries.add(names, { value: isScalar(node) ? (node.source ?? '') : '' }, line)
      return
    }
    if (names.length > 0) this.#entries.add(names, { value: undefined }, line)
    const children = isMap(node) ? this.#fieldsOf(node, 0) : node.items.entries()
    for (const [name, child] of children) this.#add([...names, String(name)], child)
  }

  /** With those that `<<` brings in, unless the map has them itself. */
  #fieldsOf(map: YAMLMap, depth: number): ReadonlyMap<string, unknown> {
    const known = this.#merged.get(map)
    if (known !== undefined) return known
    if (depth > DEPTH_MAX) throw tooDeep(this.#lineOf(map))
    const fields = new Map<string, unknown>()
    const seen = new Map<string, number>()
    const sources: unknown[] = []
    for (const { key, value } of map.items) {
      const line = this.#lineOf(key)
      if (!isScalar(key)) throw new LineError(line, 'a name must be plain text')
      const name = key.source ?? ''
      refuseTwice(seen, name, line)
      if (name === '<<' && key.type === 'PLAIN') sources.push(...(isSeq(value) ? value.items : [value]))
      else fields.set(name, value)
    }
    for (const source of sources) {
      const merged = this.#resolve(source)
      if (!isMap(merged)) throw new LineError(this.#lineOf(source), '"<<" can only bring in maps')
      for (const [name, value] of this.#fieldsOf(merged, depth + 1)) if (!fields.has(name)) fields.set(name, value)
    }
    this.#merged.set(map, fields)
    return fields
  }

  #resolve(given: unknown): unknown {
    if (isAlias(given)) {
      if (!this.#resolved.has(given)) this.#resolved.set(given, given.resolve(this.#document))
      if (this.#resolved.get(given) === undefined)
        throw new LineError(this.#lineOf(given), `there is no anchor &${given.source}`)
    }
    const node = this.#resolved.get(given) ?? given
    const tag = (node as { readonly tag?: string } | null)?.tag
    if (tag === undefined || PLAIN_TAGS.test(tag)) return node
    throw new LineError(this.#lineOf(node), `the tag ${tag} has no meaning here; write the value itself`)
  }

  #lineOf(node: unknown): number {
    return this.#lines.linePos((node as { readonly range?: readonly number[] } | null)?.range?.[0] ?? 0).line
  }
}
