/**
 * Renders and caches tiny listings: those of up to 16 KiB, which need no more memory than the response for a single key might.
 *
 * They are sent in one write, and do not count against `listingsMax`. Only the body is cached: permissions and headers are computed for
 * each request.
 */
import { type Node, ttlSeconds } from '../../store/tree/node.ts'
import { BodyCache } from '../response/body-cache.ts'
import { listingText } from './listing.ts'
import type { ReadRequest } from './parse.ts'

const TINY_CHARS_MAX = 16 * 1024
/** The approximate size of a node in JSON, without its key and value. */
const NODE_CHARS = 100

export class TinyListings {
  readonly #cache: BodyCache<string>

  constructor(bodyCacheBytesMax: number) {
    this.#cache = new BodyCache(bodyCacheBytesMax)
  }

  /** Returns the response body, or undefined if the listing is not tiny. */
  textOf(directory: Node, { recursive, sorted }: ReadRequest, clockMs: number): string | undefined {
    const nodes = tinyListingNodes(directory, recursive)
    if (nodes === undefined) return undefined
    const key = { resource: `${+recursive}${+sorted}${directory.key}`, version: versionOf(nodes, clockMs) }
    const cached = this.#cache.find(key)
    if (cached !== undefined) return cached
    const text = listingText({ directory, recursive, sorted, clockMs })
    this.#cache.store(key, text, 2 * (text.length + key.version.length))
    return text
  }
}

/** Returns the directory and all nodes in its listing, or undefined if the listing is not tiny. */
export function tinyListingNodes(directory: Node, recursive: boolean): readonly Node[] | undefined {
  let leftChars = TINY_CHARS_MAX
  const nodes = [directory]
  // The loop also visits the nodes that it appends.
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
 * Returns a fingerprint that is equal only for equal listings.
 *
 * Creating a node, or changing or renewing a file, raises the newest index. A removal alone changes the count. All remaining TTLs decrease
 * with time, so their sum is unchanged only if each of them is.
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
