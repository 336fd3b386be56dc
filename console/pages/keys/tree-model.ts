/**
 * The data behind the key tree: a sorted listing of each expanded directory, kept up to date by watch events. session.ts fetches the data
 * and tree.tsx renders it.
 */

import { isRemoval } from '../../../src/client/keys/newest-change.ts'
import { joinKey, parentOf } from '../../../src/document/node.ts'
import type { KeyEvent, KeyNode } from '../../api/keys.ts'
import { looksSecret, MASK } from '../../secrets.ts'
import { baseNameOf, isBelow, pathOf, segmentsOf } from './paths.ts'

/** A row of the tree. */
export interface TreeRow {
  readonly key: string
  readonly name: string
  /** The depth below the top of the tree. */
  readonly depth: number
  readonly isDirectory: boolean
  readonly hasTtl: boolean
  /** The beginning of the key's value. */
  readonly preview: string
}

interface ExpandedDirectory {
  readonly entries: TreeRow[]
  /** The store index of the listing. Events up to this index are already included. */
  index: number
}

/** Characters of a value that are kept for its row. */
const PREVIEW_CHARS_MAX = 200

export class TreeModel {
  readonly top: string
  readonly #topDepth: number
  readonly #listings = new Map<string, ExpandedDirectory>()

  /** @param top The directory at the top of the tree. */
  constructor(top: string) {
    this.top = top
    this.#topDepth = segmentsOf(top).length
  }

  get expandedPaths(): readonly string[] {
    return [...this.#listings.keys()]
  }

  isExpanded(path: string): boolean {
    return this.#listings.has(path)
  }

  /** The children of an expanded directory, sorted by name. */
  childrenOf(path: string): readonly TreeRow[] | undefined {
    return this.#listings.get(path)?.entries
  }

  /** The zero-based index of a row among its siblings. */
  siblingIndexOf({ key, name }: TreeRow): number {
    const listing = this.#listings.get(parentOf(key))
    return listing === undefined ? 0 : findPosition(listing.entries, name)
  }

  /** Expands a directory with the nodes of a listing. */
  setListing(path: string, nodes: readonly KeyNode[], index: number): void {
    const depth = segmentsOf(path).length - this.#topDepth + 1
    const entries = nodes.map((node) => toTreeRow(node, depth))
    entries.sort((a, b) => (a.name < b.name ? -1 : 1))
    this.#listings.set(path, { entries, index })
  }

  /** Collapses a directory and all directories below it, and discards their listings. */
  collapse(path: string): void {
    for (const expandedPaths of this.#listings.keys())
      if (expandedPaths === path || isBelow(path, expandedPaths)) this.#listings.delete(expandedPaths)
  }

  /** Makes every listing accept all further events, whatever their indexes. */
  forgetIndexes(): void {
    for (const listing of this.#listings.values()) listing.index = 0
  }

  apply(event: KeyEvent): void {
    const { key, modifiedIndex } = event.node
    const names = segmentsOf(key)
    for (let at = this.#topDepth; at < names.length; at += 1) {
      const directory = pathOf(names.slice(0, at))
      const listing = this.#listings.get(directory)
      // Directories below a collapsed directory are collapsed too.
      if (listing === undefined) return
      if (modifiedIndex <= listing.index) continue
      const isLast = at === names.length - 1
      const name = names[at] ?? ''
      const position = findPosition(listing.entries, name)
      const existing = listing.entries[position]?.name === name ? listing.entries[position] : undefined
      if (isLast && isRemoval(event)) {
        if (existing !== undefined) listing.entries.splice(position, 1)
        this.collapse(key)
      } else if (isLast || existing === undefined) {
        const node = isLast ? event.node : { key: joinKey(directory, name), dir: true }
        const entry = toTreeRow(node, at - this.#topDepth + 1)
        listing.entries.splice(position, existing === undefined ? 0 : 1, entry)
      }
    }
  }

  /** All rows from top to bottom. */
  rows(): readonly TreeRow[] {
    const rows: TreeRow[] = []
    const add = (entry: TreeRow): void => {
      rows.push(entry)
      for (const child of this.#listings.get(entry.key)?.entries ?? []) {
        // Most children are keys, and there may be very many, so recurse only into directories.
        if (child.isDirectory) add(child)
        else rows.push(child)
      }
    }
    add(toTreeRow({ key: this.top, dir: true }, 0))
    return rows
  }
}

function toTreeRow(node: Pick<KeyNode, 'key' | 'dir' | 'expiration' | 'value'>, depth: number): TreeRow {
  const { key, dir, expiration } = node
  const value = looksSecret(key, node.value) ? MASK : (node.value ?? '')
  // Copy the string, because a slice would keep the whole value in memory.
  const preview = value.length > PREVIEW_CHARS_MAX ? structuredClone(`${value.slice(0, PREVIEW_CHARS_MAX)}…`) : value
  return { key, name: baseNameOf(key), depth, isDirectory: dir === true, hasTtl: expiration !== undefined, preview }
}

/** Finds the index at which a name is, or would be inserted, by binary search. */
function findPosition(entries: readonly TreeRow[], name: string): number {
  let from = 0
  let to = entries.length
  while (from < to) {
    const middle = (from + to) >>> 1
    if ((entries[middle]?.name ?? '') < name) from = middle + 1
    else to = middle
  }
  return from
}
