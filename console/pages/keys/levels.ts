/**
 * The part of the tree that is open: one sorted level for each open directory, kept true by events.
 *
 * Owns: what is listed where. Leaves to others: asking for it (session.ts), showing it (tree.tsx).
 */

import type { KeyEvent, Node } from '../../api/keys.ts'
import { looksSecret, MASK } from '../../secrets.ts'
import { childOf, isBelow, nameOf, namesOf, parentOf, pathOf } from './paths.ts'

/** A row of the tree. */
export interface Entry {
  readonly key: string
  readonly name: string
  /** How many directories it is in, counted from the top of the tree. */
  readonly depth: number
  readonly isDirectory: boolean
  readonly hasTtl: boolean
  /** The beginning of its value. */
  readonly preview: string
}

interface Level {
  readonly entries: Entry[]
  /** Of the store when it was listed: older events are in it. */
  readonly index: number
}

/** Characters of a value that are kept for its row. */
const PREVIEW_CHARS_MAX = 200

const GONE = new Set(['delete', 'expire', 'compareAndDelete'])

/** Whether an event took its key away. */
export function isRemoval({ action }: KeyEvent): boolean {
  return GONE.has(action)
}

export class Levels {
  readonly top: string
  readonly #topDepth: number
  readonly #levels = new Map<string, Level>()

  /** @param top The directory that the tree begins with. */
  constructor(top: string) {
    this.top = top
    this.#topDepth = namesOf(top).length
  }

  get open(): readonly string[] {
    return [...this.#levels.keys()]
  }

  isOpen(path: string): boolean {
    return this.#levels.has(path)
  }

  /** Of an open directory, by name. */
  childrenOf(path: string): readonly Entry[] | undefined {
    return this.#levels.get(path)?.entries
  }

  /** The place of a row among its siblings, from 0. */
  placeOf({ key, name }: Entry): number {
    const level = this.#levels.get(parentOf(key))
    return level === undefined ? 0 : placeIn(level.entries, name)
  }

  /** Opens a directory with what a listing says. */
  set(path: string, nodes: readonly Node[], index: number): void {
    const depth = namesOf(path).length - this.#topDepth + 1
    const entries = nodes.map((node) => entryOf(node, depth))
    entries.sort((a, b) => (a.name < b.name ? -1 : 1))
    this.#levels.set(path, { entries, index })
  }

  /** Closes a directory and all below it: what is not shown is not held. */
  close(path: string): void {
    for (const open of this.#levels.keys()) if (open === path || isBelow(path, open)) this.#levels.delete(open)
  }

  apply(event: KeyEvent): void {
    const { key, modifiedIndex } = event.node
    const names = namesOf(key)
    for (let at = this.#topDepth; at < names.length; at += 1) {
      const directory = pathOf(names.slice(0, at))
      const level = this.#levels.get(directory)
      // Directories below a closed one are closed too.
      if (level === undefined) return
      if (modifiedIndex <= level.index) continue
      const isLast = at === names.length - 1
      const name = names[at] ?? ''
      const place = placeIn(level.entries, name)
      const before = level.entries[place]?.name === name ? level.entries[place] : undefined
      if (isLast && isRemoval(event)) {
        if (before !== undefined) level.entries.splice(place, 1)
        this.close(key)
      } else if (isLast || before === undefined) {
        const node = isLast ? event.node : { key: childOf(directory, name), dir: true }
        const entry = entryOf(node, at - this.#topDepth + 1)
        level.entries.splice(place, before === undefined ? 0 : 1, entry)
      }
    }
  }

  /** All rows from top to bottom. */
  rows(): readonly Entry[] {
    const rows: Entry[] = []
    const add = (entry: Entry): void => {
      rows.push(entry)
      for (const child of this.#levels.get(entry.key)?.entries ?? []) {
        // Most are keys, of which there may be very many.
        if (child.isDirectory) add(child)
        else rows.push(child)
      }
    }
    add(entryOf({ key: this.top, dir: true }, 0))
    return rows
  }
}

function entryOf(node: Pick<Node, 'key' | 'dir' | 'expiration' | 'value'>, depth: number): Entry {
  const { key, dir, expiration } = node
  const value = looksSecret(key, node.value) ? MASK : (node.value ?? '')
  // A copy, since a slice would keep all of a large value in memory.
  const preview = value.length > PREVIEW_CHARS_MAX ? structuredClone(`${value.slice(0, PREVIEW_CHARS_MAX)}…`) : value
  return { key, name: nameOf(key), depth, isDirectory: dir === true, hasTtl: expiration !== undefined, preview }
}

/** Where a name is, or would be. */
function placeIn(entries: readonly Entry[], name: string): number {
  let from = 0
  let to = entries.length
  while (from < to) {
    const middle = (from + to) >>> 1
    if ((entries[middle]?.name ?? '') < name) from = middle + 1
    else to = middle
  }
  return from
}
