/**
 * Renders the response to a GET of a directory, in chunks and time slices.
 *
 * `store/tree/listing.ts` selects and orders the nodes, `json.ts` renders each node, and `chunks.ts` sends the text.
 */
import type { ServerResponse } from 'node:http'
import type { DirectoryListing } from '../../store/tree/listing.ts'
import { captureListing, sortListing } from '../../store/tree/listing.ts'
import type { Node } from '../../store/tree/node.ts'
import type { HeaderList } from '../access/cors.ts'
import { type Chunks, sendChunks } from './chunks.ts'
import { closeTreeNode, openTreeNode } from './json.ts'
import type { TimeSlicer } from './time-slicer.ts'

/** A directory with this many children is listed in well under a millisecond. */
const SMALL_NODES_MAX = 1000
/** How many nodes are rendered between two checks of the time slice. */
const NODES_PER_YIELD = 64
/** A chunk also ends at this size. Otherwise several long values would be copied at once. */
const CHUNK_CHARS_MAX = 256 * 1024

export interface ListingRequest {
  readonly directory: Node
  readonly recursive: boolean
  readonly sorted: boolean
  /** Whether to include hidden keys. */
  readonly hidden?: boolean
  /** The replicated clock, for remaining TTLs. */
  readonly clockMs: number
  readonly headers: HeaderList
}

/** Whether collecting the listing's nodes takes negligible time. Larger listings must wait for a time slice. */
export function isSmallListing(directory: Node, recursive: boolean): boolean {
  const { children } = directory
  if (children === undefined || children.size > SMALL_NODES_MAX) return false
  return !recursive || children.directories === undefined
}

/**
 * Sends a listing. The nodes are collected before this returns, and a small listing also starts rendering. `done` is called once, when the
 * work has ended.
 */
export function sendListing(
  response: ServerResponse,
  request: ListingRequest,
  slicer: TimeSlicer,
  stallMsMax: number,
  done: () => void,
): void {
  const { recursive, hidden = false, directory, headers } = request
  const listing = captureListing(directory, { recursive, hidden })
  const isSmall = isSmallListing(directory, recursive)
  sendChunks(response, renderListing(request, listing), { headers, slicer, stallMsMax, mayStartNow: isSmall }, done)
}

/** Renders a whole listing synchronously. Use it only for tiny listings. */
export function listingText(request: Omit<ListingRequest, 'headers'>): string {
  const chunks = renderListing(request, captureListing(request.directory, request))
  for (let text = ''; ;) {
    const { done, value } = chunks.next()
    text += value
    if (done === true) return text
  }
}

function* renderListing(request: Omit<ListingRequest, 'headers'>, listing: DirectoryListing): Chunks {
  if (request.sorted) {
    for (const _ of sortListing(listing)) yield ''
  }
  const { directory, clockMs } = request
  const root = openTreeNode(directory, clockMs)
  let text = `{"action":"get","node":${root}`
  let renderedCount = 0
  const levels: ListingFrame[] = []
  let level: ListingFrame | undefined = enterDirectory(directory, listing)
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
    const below = level.listing.subdirectories?.get(node)
    const deeper = below === undefined ? undefined : enterDirectory(node, below)
    if (deeper === undefined) text += closeTreeNode(node)
    else {
      text += ',"nodes":['
      levels.push(level)
      level = deeper
    }
    renderedCount += 1
    if (renderedCount % NODES_PER_YIELD === 0 || text.length >= CHUNK_CHARS_MAX) {
      yield text
      text = ''
    }
  }
  return listing.nodes.length === 0 ? `${text}${closeTreeNode(directory)}}\n` : `${text}}\n`
}

interface ListingFrame {
  readonly node: Node
  readonly listing: DirectoryListing
  at: number
}

function enterDirectory(node: Node, listing: DirectoryListing): ListingFrame | undefined {
  return listing.nodes.length === 0 ? undefined : { node, listing, at: 0 }
}
