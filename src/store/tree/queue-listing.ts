/**
 * Narrows a directory of in-order keys to the few that one waiter of a lock or an election needs, for the parameter `queueTicket`.
 *
 * Otherwise each of n waiters would be sent all n keys. The keys are still scanned, since a sorted index would cost every write.
 */
import { Children } from './children.ts'
import type { Node } from './node.ts'

/** A directory with this many children is scanned in about a millisecond. */
const SMALL_QUEUE_NODES_MAX = 10_000
const ZERO = 48

/** Whether `narrowToTicket` takes negligible time. A larger queue must wait for a time slice. */
export function isSmallQueue({ children }: Node): boolean {
  return (children?.size ?? 0) <= SMALL_QUEUE_NODES_MAX
}

/**
 * Returns a copy of `directory` with at most three children: the one with the lowest number, the one before `ticket`, and `ticket` itself.
 * Only names of digits count, in numeric order. That must stay the order of `client/coordination/queue.ts`, or a lock could get two holders.
 */
export function narrowToTicket(directory: Node, ticket: number): Node {
  const nameAt = directory.key === '/' ? 1 : directory.key.length + 1
  let first: Node | undefined
  let firstNumber = 0
  let previous: Node | undefined
  let previousNumber = -1
  let own: Node | undefined
  for (const node of directory.children?.values() ?? []) {
    const number = numberAt(node.key, nameAt)
    if (number === undefined) continue
    if (first === undefined || number < firstNumber) {
      first = node
      firstNumber = number
    }
    if (number === ticket) own = node
    else if (number < ticket && number > previousNumber) {
      previous = node
      previousNumber = number
    }
  }
  const children = new Children<Node>()
  for (const node of [first, previous, own]) {
    if (node === undefined) continue
    // A subdirectory is replaced by an empty copy, since `set` would take its children out of the tree.
    children.set(node.key.slice(nameAt), node.dir ? { ...node, children: new Children() } : node)
  }
  return { ...directory, children }
}

/** Returns the number that `key` ends with from `at` on, or undefined if it has other characters there. */
function numberAt(key: string, at: number): number | undefined {
  let number = 0
  for (; at < key.length; at += 1) {
    const digit = key.charCodeAt(at) - ZERO
    if (digit < 0 || digit > 9) return undefined
    number = number * 10 + digit
  }
  return number
}
