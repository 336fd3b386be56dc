/**
 * A streaming parser for the JSON of a recursive listing. It emits nodes as they arrive, so a million nodes need little memory.
 *
 * It supports only the grammar of the keys API: an object with `action` and `node`, where a node has string, number and boolean fields, and
 * a list `nodes`.
 */
import { badResponseError } from './node.ts'

/** One node of a listing. */
export interface ListedNode {
  /** Full path; `/` for the root. */
  readonly path: string
  readonly dir: boolean
  /** Empty for directories. */
  readonly value: string
  /** The remaining TTL, which is 0 or less if overdue. Undefined for a permanent key. */
  readonly ttlSeconds: number | undefined
}

/** The most text buffered for one field: a 10 MiB value with every character escaped. */
const PENDING_CHARS_MAX = 64 * 1024 * 1024
/** Levels of directories. */
const DEPTH_MAX = 10_000
/** Once an incomplete field is this long, parsing resumes only after the buffer has grown by a quarter. */
const LARGE_FIELD_CHARS = 64 * 1024

interface OpenNode {
  path: string
  value: string
  dir: boolean
  expires: boolean
  ttlSeconds: number
  emitted: boolean
}

type ParserScope = 'top' | 'node' | 'nodes'

/** Takes chunks of the body in order, and returns the nodes that each chunk completes. */
export class ListingParser {
  readonly #decoder = new TextDecoder('utf-8')
  #text = ''
  #at = 0
  #charsBeforeNextParse = 0
  #started = false
  #ended = false
  readonly #scopes: ParserScope[] = []
  readonly #openNodes: OpenNode[] = []
  #completedNodes: ListedNode[] = []

  /**
   * Returns the nodes whose fields are now complete, a directory before its contents.
   * @throws ClientError `MUSTER_CLIENT_BAD_ANSWER` if the text is not a listing.
   */
  push(chunk: Uint8Array): readonly ListedNode[] {
    this.#text = this.#text.slice(this.#at) + this.#decoder.decode(chunk, { stream: true })
    this.#at = 0
    if (this.#text.length >= this.#charsBeforeNextParse) this.#parseBuffered()
    return this.#takeNodes()
  }

  /** Parses the remaining text at the end of the body. Check `complete` afterwards. */
  finish(): readonly ListedNode[] {
    this.#parseBuffered()
    return this.#takeNodes()
  }

  /** Whether the closing brace has been parsed. If this is false after `finish`, the body was truncated. */
  get complete(): boolean {
    return this.#ended
  }

  #takeNodes(): readonly ListedNode[] {
    const found = this.#completedNodes
    this.#completedNodes = []
    return found
  }

  #parseBuffered(): void {
    while (this.#step()) {
      // Each step consumes one field, brace or bracket.
    }
    const left = this.#text.length - this.#at
    if (left > PENDING_CHARS_MAX) throw badResponseError('no listing: one field is too long')
    this.#charsBeforeNextParse = left > LARGE_FIELD_CHARS ? left * 1.25 : 0
  }

  /** Returns false if more text is needed. */
  #step(): boolean {
    const char = this.#skipSeparators()
    if (char === '') return false
    if (this.#ended) throw badResponseError('no listing: text after its end')
    const scope = this.#scopes.at(-1)
    if (scope === undefined) {
      if (char !== '{' || this.#started) throw badResponseError(`no listing: it begins with ${char}`)
      this.#started = true
      return this.#enter('top')
    }
    if (scope === 'nodes') {
      if (char === '{') return this.#enterNode()
      if (char !== ']') throw badResponseError(`no listing: found ${char} in a list of nodes`)
      return this.#leave()
    }
    if (char === '}') {
      if (scope === 'node') this.#closeNode()
      return this.#leave()
    }
    if (char !== '"') throw badResponseError(`no listing: found ${char} where a name belongs`)
    return this.#parseField(scope)
  }

  /** Parses one `"name":value`. If the value is a node or a list of nodes, only its opening brace or bracket is consumed. */
  #parseField(scope: ParserScope): boolean {
    const name = this.#parseString(this.#at)
    if (name === undefined) return false
    let at = this.#afterColon(name.next)
    if (at < 0) return false
    const first = this.#text[at]
    if (first === '"') {
      const value = this.#parseString(at)
      if (value === undefined) return false
      if (scope === 'node') this.#setStringField(name.value, value.value)
      at = value.next
    } else if (first === '{' && scope === 'top' && name.value === 'node') {
      this.#at = at
      return this.#enterNode()
    } else if (first === '[' && scope === 'node' && name.value === 'nodes') {
      this.#emit()
      this.#at = at
      return this.#enter('nodes')
    } else {
      const end = this.#endOfLiteral(at)
      if (end < 0) return false
      if (scope === 'node') this.#setLiteralField(name.value, this.#text.slice(at, end))
      at = end
    }
    this.#at = at
    return true
  }

  #setStringField(name: string, value: string): void {
    const node = this.#current()
    if (name === 'key') node.path = value
    else if (name === 'value') node.value = value
    else if (name === 'expiration') node.expires = true
  }

  #setLiteralField(name: string, literal: string): void {
    const node = this.#current()
    if (name === 'dir') node.dir = literal === 'true'
    else if (name === 'ttl') {
      node.ttlSeconds = Number(literal)
      node.expires = true
    }
    if (node.emitted && (name === 'dir' || name === 'ttl')) throw badResponseError(`no listing: ${name} after nodes`)
  }

  #current(): OpenNode {
    const node = this.#openNodes.at(-1)
    if (node === undefined) throw badResponseError('no listing: a field outside of a node')
    return node
  }

  #enterNode(): boolean {
    if (this.#openNodes.length >= DEPTH_MAX) throw badResponseError(`no listing: deeper than ${DEPTH_MAX}`)
    this.#openNodes.push({ path: '/', value: '', dir: false, expires: false, ttlSeconds: 0, emitted: false })
    return this.#enter('node')
  }

  #closeNode(): void {
    this.#emit()
    this.#openNodes.pop()
  }

  #emit(): void {
    const node = this.#current()
    if (node.emitted) return
    node.emitted = true
    const { path, dir, value, expires, ttlSeconds } = node
    this.#completedNodes.push({ path, dir, value: dir ? '' : value, ttlSeconds: expires ? ttlSeconds : undefined })
  }

  #enter(scope: ParserScope): boolean {
    this.#scopes.push(scope)
    this.#at += 1
    return true
  }

  #leave(): boolean {
    this.#scopes.pop()
    this.#at += 1
    this.#ended = this.#scopes.length === 0
    return true
  }

  /** Skips whitespace and commas. Returns the next character, or an empty string at the end of the buffer. */
  #skipSeparators(): string {
    while (this.#at < this.#text.length) {
      const char = this.#text[this.#at] as string
      if (char !== ',' && char !== ' ' && char !== '\n' && char !== '\r' && char !== '\t') return char
      this.#at += 1
    }
    return ''
  }

  #afterColon(from: number): number {
    let at = from
    let seen = false
    for (; at < this.#text.length; at += 1) {
      const char = this.#text[at]
      if (char === ':' && !seen) seen = true
      else if (char !== ' ' && char !== '\n' && char !== '\r' && char !== '\t') break
    }
    if (at >= this.#text.length) return -1
    if (!seen) throw badResponseError('no listing: a name without a value')
    return at
  }

  /** End of a number, `true`, `false` or `null`; -1 when it may not be complete yet. */
  #endOfLiteral(from: number): number {
    for (let at = from; at < this.#text.length; at += 1) {
      const char = this.#text[at] as string
      if (char === ',' || char === '}' || char === ']' || char === ' ' || char === '\n' || char === '\r') return at
      if (char === '{' || char === '[' || char === '"') throw badResponseError('no listing: a value that no node has')
    }
    return -1
  }

  /** Parses the string whose opening quote is at `from`. Undefined if the closing quote has not arrived yet. */
  #parseString(from: number): { readonly value: string; readonly next: number } | undefined {
    const text = this.#text
    let end = text.indexOf('"', from + 1)
    while (end >= 0 && isEscaped(text, end)) end = text.indexOf('"', end + 1)
    if (end < 0) return undefined
    const raw = text.slice(from + 1, end)
    if (!raw.includes('\\')) return { value: raw, next: end + 1 }
    try {
      return { value: JSON.parse(text.slice(from, end + 1)) as string, next: end + 1 }
    } catch (error) {
      throw badResponseError('no listing: a malformed text', error)
    }
  }
}

/** Whether the quote at `at` is escaped, which means that an odd number of backslashes precedes it. */
function isEscaped(text: string, at: number): boolean {
  let slashes = 0
  while (text.charCodeAt(at - 1 - slashes) === 92) slashes += 1
  return slashes % 2 === 1
}
