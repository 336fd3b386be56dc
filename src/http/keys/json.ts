/**
 * Renders nodes and events as JSON exactly as etcd's v2 API does, with the same field order, omissions, escapes and dates.
 *
 * It is written by hand because it is most of the cost of a GET: no objects are built, and text without special characters is not copied.
 */
import type { Event } from '../../store/events/event.ts'
import { type Node, type NodeView, ttlSeconds, visibleModifiedIndex } from '../../store/tree/node.ts'
import type { Chunks } from './chunks.ts'

/** The characters that Go's encoder escapes. U+FFFD is included because it replaces a byte that was not valid UTF-8. */
const SPECIAL = /["\\<>&\x00-\x1f\u2028\u2029\ufffd]/
const SPECIALS = /["\\<>&\x00-\x1f\u2028\u2029\ufffd]/g

/** From this length on, JSON.stringify is up to eight times faster than a regular expression, because it scans many characters at once. */
const NATIVE_CHARS_MIN = 200
/** The characters that Go escapes differently from JSON.stringify. */
const GO_ESCAPED_CHARS = ['<', '>', '&', '\b', '\f', '\u2028', '\u2029', '\ufffd']

/** A JSON string, quotes included. */
export function jsonString(text: string): string {
  if (text.length >= NATIVE_CHARS_MIN && !GO_ESCAPED_CHARS.some((char) => text.includes(char)))
    return JSON.stringify(text)
  return SPECIAL.test(text) ? `"${text.replace(SPECIALS, escapeSpecial)}"` : `"${text}"`
}

function escapeSpecial(char: string): string {
  switch (char) {
    case '"':
      return '\\"'
    case '\\':
      return '\\\\'
    case '\n':
      return '\\n'
    case '\r':
      return '\\r'
    case '\t':
      return '\\t'
    default:
      return `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`
  }
}

/** The most seconds whose formatted dates are cached. The cache is cleared when it is full. */
const DATES_MAX = 4096
/** Formatting a date costs more than all the rest of a node. */
const dates = new Map<number, string>()
const FRACTIONS = Array.from({ length: 1000 }, (_, ms) => `${`${ms / 1000}`.slice(1)}Z`)

/** Wall time as RFC 3339 in UTC, trailing zeros of the fraction removed. */
export function jsonTime(wallMs: number): string {
  const wholeMs = Math.trunc(wallMs)
  const second = Math.floor(wholeMs / 1000)
  let date = dates.get(second)
  if (date === undefined) {
    if (dates.size >= DATES_MAX) dates.clear()
    date = new Date(wholeMs).toISOString().slice(0, -'.000Z'.length)
    dates.set(second, date)
  }
  return date + FRACTIONS[wholeMs - second * 1000]
}

/** Renders the part of a node before its children: an object without its closing brace, at least `{`. */
function openNode(
  key: string,
  value: string | undefined,
  dir: boolean,
  expirationMs: number | undefined,
  seconds: number,
): string {
  let text = key === '/' ? '{' : `{"key":${jsonString(key)}`
  if (value !== undefined) text += `,"value":${jsonString(value)}`
  if (dir) text += key === '/' ? '"dir":true' : ',"dir":true'
  if (expirationMs !== undefined) {
    text += `,"expiration":"${jsonTime(expirationMs)}"`
    if (seconds !== 0) text += `,"ttl":${seconds}`
  }
  return text
}

/** Renders the part of a node after its children. */
function closeNode(modifiedIndex: number, createdIndex: number): string {
  return createdIndex === 0 ? '}' : `,"modifiedIndex":${modifiedIndex},"createdIndex":${createdIndex}}`
}

/** A node of the tree without its children, at the replicated time `clockMs`. */
export function renderNode(node: Node, clockMs: number): string {
  return openTreeNode(node, clockMs) + closeTreeNode(node)
}

/** `closeNode` for a node of the tree. */
export function closeTreeNode(node: Node): string {
  return closeNode(visibleModifiedIndex(node), node.createdIndex)
}

/** `openNode` for a node of the tree. */
export function openTreeNode(node: Node, clockMs: number): string {
  if (node.deadlineMs === 0) return openNode(node.key, node.value, node.dir, undefined, 0)
  const seconds = ttlSeconds(node.deadlineMs, clockMs)
  return openNode(node.key, node.value, node.dir, node.expirationMs, seconds)
}

/** Renders the response to a write or a watch, including the final line feed. */
export function renderEvent(event: Event): string {
  const prev = event.prevNode === undefined ? '' : `,"prevNode":${renderView(event.prevNode)}`
  return `{"action":"${event.action}","node":${renderView(event.node)}${prev}}\n`
}

/** How many characters of a value are escaped in one chunk. */
const VALUE_CHUNK_CHARS = 64 * 1024

/** Whether a value fits into one chunk. */
export function fitsOneChunk(value: string | undefined): boolean {
  return value === undefined || value.length <= VALUE_CHUNK_CHARS
}

/** The JSON of an empty value. It cannot occur inside a key, where the quotes would be escaped. */
const EMPTY_VALUE = ',"value":""'

/** Like `renderEvent`, for an event with long values. */
export function renderEventInChunks(event: Event): Chunks {
  const { node, prevNode } = event
  const short = { ...event, node: withEmptyValue(node), prevNode: prevNode && withEmptyValue(prevNode) }
  return insertValues(renderEvent(short), [node.value, prevNode?.value])
}

/** Renders the response to a GET of a file with a long value. */
export function renderFileInChunks(node: Node, clockMs: number): Chunks {
  return insertValues(`{"action":"get","node":${renderNode(withEmptyValue(node), clockMs)}}\n`, [node.value])
}

function withEmptyValue<T extends { readonly value: string | undefined }>(view: T): T {
  return view.value === undefined ? view : { ...view, value: '' }
}

/** Yields `text` with its empty values replaced by `values`, in order. Undefined entries are skipped, since `text` has no field for them. */
function* insertValues(text: string, values: readonly (string | undefined)[]): Chunks {
  let from = 0
  for (const value of values) {
    if (value === undefined) continue
    const to = text.indexOf(EMPTY_VALUE, from) + EMPTY_VALUE.length - 1
    yield text.slice(from, to)
    from = to
    yield* escapeInChunks(value)
  }
  return text.slice(from)
}

/** Yields the escaped contents of a JSON string, without the quotes. */
function* escapeInChunks(text: string): Generator<string, void, void> {
  for (let at = 0; at < text.length;) {
    let end = at + VALUE_CHUNK_CHARS
    // Do not split a surrogate pair.
    if ((text.charCodeAt(end - 1) & 0xfc00) === 0xd800) end += 1
    yield jsonString(text.slice(at, end)).slice(1, -1)
    at = end
  }
}

function renderView(view: NodeView): string {
  const open = openNode(view.key, view.value, view.dir, view.expirationMs, view.ttlSeconds)
  return open + closeNode(view.modifiedIndex, view.createdIndex)
}

/** Renders the body of a key API error. An empty `cause` is omitted. */
export function renderError(code: number, message: string, cause: string, index: number): string {
  const causeField = cause === '' ? '' : `,"cause":${jsonString(cause)}`
  return `{"errorCode":${code},"message":${jsonString(message)}${causeField},"index":${index}}\n`
}

/** Like `renderError`, for a long cause. The cause of a failed comparison contains the stored value. */
export function* renderErrorInChunks(code: number, message: string, cause: string, index: number): Chunks {
  yield `{"errorCode":${code},"message":${jsonString(message)},"cause":"`
  yield* escapeInChunks(cause)
  return `","index":${index}}\n`
}
