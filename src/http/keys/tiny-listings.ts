/**
 * Listings that take no more memory than the answer for one key may. They are sent in one piece, and need no place among the listings.
 *
 * Owns: which are so small, and when the text of the last request is still exact. Leaves to others: rights and headers, anew for each request.
 */
import { type Node, ttlSeconds } from '../../store/tree/node.ts'
import { KeptBodies } from '../response/kept-bodies.ts'
import { listingText } from './listing.ts'
import type { ReadRequest } from './parse.ts'

const TINY_CHARS_MAX = 16 * 1024
/** About what a node takes in JSON, beside its key and value. */
const NODE_CHARS = 100

export class TinyListings {
  readonly #kept: KeptBodies<string>

  constructor(keptBytesMax: number) {
    this.#kept = new KeptBodies(keptBytesMax)
  }

  /** Undefined: it is not tiny. */
  textOf(directory: Node, { recursive, sorted }: ReadRequest, clockMs: number): string | undefined {
    const nodes = tinyNodes(directory, recursive)
    if (nodes === undefined) return undefined
    const key = { question: `${+recursive}${+sorted}${directory.key}`, version: versionOf(nodes, clockMs) }
    const kept = this.#kept.find(key)
    if (kept !== undefined) return kept
    const text = listingText({ directory, recursive, sorted, clockMs })
    this.#kept.keep(key, text, 2 * (text.length + key.version.length))
    return text
  }
}

/** The directory and all that its listing shows; undefined: it is not tiny. */
export function tinyNodes(directory: Node, recursive: boolean): readonly Node[] | undefined {
  let leftChars = TINY_CHARS_MAX
  const nodes = [directory]
  // The list grows while it is gone through.
  for (const { children } of nodes) {
    if (children === undefined) continue
    leftChars -= children.size * NODE_CHARS
    if (leftChars < 0) return undefined
    for (const node of children.visible()) {
      leftChars -= node.key.length + (node.value?.length ?? 0)
      nodes.push(node)
    }
    if (!recursive) break
  }
  return leftChars < 0 ? undefined : nodes
}

/**
 * Equal only for equal listings. A new node, or a file that is changed or renewed, has a later index than all before it.
 * Without one, a removal shows in the count. Time moves all TTLs the same way, so their sum stays only while each of them does.
 */
function versionOf(nodes: readonly Node[], clockMs: number): string {
  let newest = 0
  let seconds = 0
  let directories = ''
  for (const { modifiedIndex, deadlineMs, expirationMs, dir } of nodes) {
    // A directory may keep its index when it gets another TTL.
    if (dir) directories += ` ${deadlineMs} ${expirationMs}`
    newest = Math.max(newest, modifiedIndex)
    seconds += ttlSeconds(deadlineMs, clockMs)
  }
  return `${newest} ${nodes.length} ${seconds}${directories}`
}
