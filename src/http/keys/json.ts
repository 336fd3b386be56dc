/**
 * Nodes and events as JSON, exactly as clients of the v2 API have always read it.
 *
 * Owns: field order, what is left out, escapes, dates. Leaves to others: headers and status.
 * Written by hand because it is most of what a GET costs: no object is built, and text without specials is not touched.
 */
import type { Event } from '../../store/events/event.ts'
import { type Node, type NodeView, ttlSeconds, visibleModifiedIndex } from '../../store/tree/node.ts'
import type { Pieces } from './pieces.ts'

/** What Go's encoder escapes. U+FFFD is here because it stands for a byte that was no UTF-8. */
const SPECIAL = /["\\<>&\x00-\x1f\u2028\u2029\ufffd]/
const SPECIALS = /["\\<>&\x00-\x1f\u2028\u2029\ufffd]/g

/** From this length on JSON.stringify is faster than a pattern, up to eight times, because it looks at many characters at once. */
const NATIVE_CHARS_MIN = 200
/** Go writes these in another way than JSON.stringify does. */
const UNLIKE_NATIVE = ['<', '>', '&', '\b', '\f', '\u2028', '\u2029', '\ufffd']

/** A JSON string, quotes included. */
export function jsonString(text: string): string {
  if (text.length >= NATIVE_CHARS_MIN && !UNLIKE_NATIVE.some((char) => text.includes(char))) return JSON.stringify(text)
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

/** Seconds whose dates are remembered. Then all are forgotten. */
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

/** Everything of a node before its children: an object without its closing brace, at least `{`. */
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

/** Everything of a node after its children. */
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

/** The answer to a write, or what a watcher gets; the final line feed included. */
export function renderEvent(event: Event): string {
  const prev = event.prevNode === undefined ? '' : `,"prevNode":${renderView(event.prevNode)}`
  return `{"action":"${event.action}","node":${renderView(event.node)}${prev}}\n`
}

/** Characters of a value that are escaped in one go. */
const VALUE_PIECE_CHARS = 64 * 1024

/** Whether a value is escaped and sent in one go. */
export function isShort(value: string | undefined): boolean {
  return value === undefined || value.length <= VALUE_PIECE_CHARS
}

/** How a value of no characters stands in an object. In a key its quotes would be escaped. */
const EMPTY_VALUE = ',"value":""'

/** The same as `renderEvent`, of an event whose values are long. */
export function renderEventInPieces(event: Event): Pieces {
  const { node, prevNode } = event
  const short = { ...event, node: withoutText(node), prevNode: prevNode && withoutText(prevNode) }
  return fillIn(renderEvent(short), [node.value, prevNode?.value])
}

/** The answer to a GET of a file whose value is long. */
export function renderFileInPieces(node: Node, clockMs: number): Pieces {
  return fillIn(`{"action":"get","node":${renderNode(withoutText(node), clockMs)}}\n`, [node.value])
}

function withoutText<T extends { readonly value: string | undefined }>(view: T): T {
  return view.value === undefined ? view : { ...view, value: '' }
}

/** Puts `values` where `text` shows empty ones; those that are undefined are not shown. */
function* fillIn(text: string, values: readonly (string | undefined)[]): Pieces {
  let from = 0
  for (const value of values) {
    if (value === undefined) continue
    const to = text.indexOf(EMPTY_VALUE, from) + EMPTY_VALUE.length - 1
    yield text.slice(from, to)
    from = to
    yield* escapeInPieces(value)
  }
  return text.slice(from)
}

/** What stands between the quotes of a JSON string. */
function* escapeInPieces(text: string): Generator<string, void, void> {
  for (let at = 0; at < text.length; ) {
    let end = at + VALUE_PIECE_CHARS
    // Both halves of a character beyond 16 bits go together.
    if ((text.charCodeAt(end - 1) & 0xfc00) === 0xd800) end += 1
    yield jsonString(text.slice(at, end)).slice(1, -1)
    at = end
  }
}

function renderView(view: NodeView): string {
  const open = openNode(view.key, view.value, view.dir, view.expirationMs, view.ttlSeconds)
  return open + closeNode(view.modifiedIndex, view.createdIndex)
}

/** The body of an error of the key space. `cause` empty: not shown. */
export function renderError(code: number, message: string, cause: string, index: number): string {
  const shown = cause === '' ? '' : `,"cause":${jsonString(cause)}`
  return `{"errorCode":${code},"message":${jsonString(message)}${shown},"index":${index}}\n`
}

/** The same with a long cause. That of a failed comparison holds the stored value. */
export function* renderErrorInPieces(code: number, message: string, cause: string, index: number): Pieces {
  yield `{"errorCode":${code},"message":${jsonString(message)},"cause":"`
  yield* escapeInPieces(cause)
  return `","index":${index}}\n`
}
