/**
 * The answer to a GET of a directory, rendered in slices.
 *
 * Owns: the text of nested nodes, in pieces. Leaves to others: which nodes are shown and in which order (`store/tree/listing.ts`), one
 * node's text (json), sending the pieces (pieces).
 */
import type { ServerResponse } from 'node:http'
import type { DirectoryListing } from '../../store/tree/listing.ts'
import { sortListing, takeListing } from '../../store/tree/listing.ts'
import type { Node } from '../../store/tree/node.ts'
import type { HeaderPairs } from '../access/cors.ts'
import { closeTreeNode, openTreeNode } from './json.ts'
import { type Pieces, sendPieces } from './pieces.ts'
import type { Slices } from './slices.ts'

/** A directory of so many children is listed in well under a millisecond. */
const SMALL_NODES_MAX = 1000
/** Nodes rendered between two looks at the clock. */
const NODES_PER_LOOK = 64
/** A piece also ends after so much text, or a few long values would be copied all at once. */
const PIECE_CHARS_MAX = 256 * 1024

export interface ListingRequest {
  readonly directory: Node
  readonly recursive: boolean
  readonly sorted: boolean
  /** Also what is hidden. */
  readonly hidden?: boolean
  /** The replicated clock, for remaining ttls. Milliseconds. */
  readonly clockMs: number
  readonly pairs: HeaderPairs
}

/** Whether references to what is listed are taken in next to no time. Others wait for a slice. */
export function isSmallListing(directory: Node, recursive: boolean): boolean {
  const { children } = directory
  if (children === undefined || children.size > SMALL_NODES_MAX) return false
  return !recursive || children.directories === undefined
}

/**
 * Answers with a listing. The references are taken before this returns; so is a first slice of the text when the listing is
 * small. `done` is called once, when nothing is left to do.
 */
export function sendListing(
  response: ServerResponse,
  request: ListingRequest,
  slices: Slices,
  stallMsMax: number,
  done: () => void,
): void {
  const { recursive, hidden = false, directory, pairs } = request
  const listing = takeListing(directory, { recursive, hidden })
  const isSmall = isSmallListing(directory, recursive)
  sendPieces(response, renderListing(request, listing), { pairs, slices, stallMsMax, isSmall }, done)
}

/** The whole answer at once. Only for a tiny listing. */
export function listingText(request: Omit<ListingRequest, 'pairs'>): string {
  const pieces = renderListing(request, takeListing(request.directory, request))
  for (let text = ''; ; ) {
    const { done, value } = pieces.next()
    text += value
    if (done === true) return text
  }
}

function* renderListing(request: Omit<ListingRequest, 'pairs'>, listing: DirectoryListing): Pieces {
  if (request.sorted) {
    for (const _ of sortListing(listing)) yield ''
  }
  const { directory, clockMs } = request
  const root = openTreeNode(directory, clockMs)
  let text = `{"action":"get","node":${root}`
  let looks = 0
  const levels: Level[] = []
  let level: Level | undefined = open(directory, listing)
  if (level !== undefined) text += root === '{' ? '"nodes":[' : ',"nodes":['
  while (level !== undefined) {
    const node: Node | undefined = level.listing.nodes[level.at]
    if (node === undefined) {
      text += `]${closeTreeNode(level.node)}`
      level = levels.pop()
      continue
    }
    text += level.at === 0 ? openTreeNode(node, clockMs) : `,${openTreeNode(node, clockMs)}`
    level.at += 1
    const below = level.listing.below?.get(node)
    const deeper = below === undefined ? undefined : open(node, below)
    if (deeper === undefined) text += closeTreeNode(node)
    else {
      text += ',"nodes":['
      levels.push(level)
      level = deeper
    }
    looks += 1
    if (looks % NODES_PER_LOOK === 0 || text.length >= PIECE_CHARS_MAX) {
      yield text
      text = ''
    }
  }
  return listing.nodes.length === 0 ? `${text}${closeTreeNode(directory)}}\n` : `${text}}\n`
}

interface Level {
  readonly node: Node
  readonly listing: DirectoryListing
  at: number
}

function open(node: Node, listing: DirectoryListing): Level | undefined {
  return listing.nodes.length === 0 ? undefined : { node, listing, at: 0 }
}
