/**
 * Reads the queue of a lock. Each in-order key in the lock's directory is a place in the queue.
 *
 * These functions run whenever a waiter arrives or wakes up, so they scan the keys once and never sort them.
 */
import type { Node } from '../../../store/tree/node.ts'

/** The length of an in-order key's name. */
const NAME_LENGTH = 20

/** The number of a place, as clients see it. */
export function numberOf(key: string): string {
  return `${Number(key.slice(-NAME_LENGTH))}`
}

/** Returns the first place that satisfies `isWanted`, or undefined. Keys that are not in-order keys are ignored. */
export function firstPlace(directory: Node | undefined, isWanted: (place: Node) => boolean): Node | undefined {
  let first: Node | undefined
  for (const [name, node] of directory?.children ?? []) {
    if ((first === undefined || node.key < first.key) && isPlace(name, node) && isWanted(node)) first = node
  }
  return first
}

/** Returns whether the place at `key` is first, no longer exists, or is behind another place. */
export function positionOf(directory: Node | undefined, key: string): 'first' | 'gone' | { readonly behind: string } {
  const name = key.slice(-NAME_LENGTH)
  const own = directory?.children?.get(name)
  if (own === undefined || own.key !== key || !isPlace(name, own)) return 'gone'
  let before: string | undefined
  for (const [other, node] of directory?.children ?? []) {
    if (other < name && (before === undefined || node.key > before) && isPlace(other, node)) before = node.key
  }
  return before === undefined ? 'first' : { behind: before }
}

function isPlace(name: string, node: Node): boolean {
  return !node.dir && name.length === NAME_LENGTH && /^\d+$/.test(name)
}
