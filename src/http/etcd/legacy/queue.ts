/**
 * Reads the queue of a lock. Each in-order key in the lock's directory is an entry in the queue.
 *
 * These functions run whenever a waiter arrives or wakes up, so they scan the keys once and never sort them.
 */
import type { Node } from '../../../store/tree/node.ts'

/** The length of an in-order key's name. */
const NAME_LENGTH = 20

/** Returns the index by which clients identify an entry: its key's name without leading zeros. */
export function entryIndexOf(key: string): string {
  return `${Number(key.slice(-NAME_LENGTH))}`
}

/** Returns the first entry that satisfies `isWanted`, or undefined. Keys that are not in-order keys are ignored. */
export function firstEntry(directory: Node | undefined, isWanted: (entry: Node) => boolean): Node | undefined {
  let first: Node | undefined
  for (const [name, node] of directory?.children ?? []) {
    if ((first === undefined || node.key < first.key) && isQueueEntry(name, node) && isWanted(node)) first = node
  }
  return first
}

/** Returns whether the entry at `key` is first, no longer exists, or is behind another entry. */
export function positionOf(directory: Node | undefined, key: string): 'first' | 'gone' | { readonly behind: string } {
  const name = key.slice(-NAME_LENGTH)
  const own = directory?.children?.get(name)
  if (own === undefined || own.key !== key || !isQueueEntry(name, own)) return 'gone'
  let before: string | undefined
  for (const [other, node] of directory?.children ?? []) {
    if (other < name && (before === undefined || node.key > before) && isQueueEntry(other, node)) before = node.key
  }
  return before === undefined ? 'first' : { behind: before }
}

function isQueueEntry(name: string, node: Node): boolean {
  return !node.dir && name.length === NAME_LENGTH && /^\d+$/.test(name)
}
