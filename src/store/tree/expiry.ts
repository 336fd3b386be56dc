/**
 * Which nodes fall due, soonest first.
 *
 * Owns: a heap ordered by (deadline, key), in which every node knows its slot, so that renewing or removing a
 * key leaves nothing behind. Leaves to others: the clock, and what expiring does (removals.ts).
 *
 * A renewal takes a node from near the top to the bottom, and each node that it looks at on the way is a cache miss. So the heap is
 * wide and flat, and has the deadlines in an array of their own.
 */
import assert from 'node:assert'
import type { Node } from './node.ts'

/** Slots below each slot. Their deadlines fill one cache line. */
const WIDTH = 8

/** Nodes with a deadline. The order of equal deadlines is that of the keys, so that all members agree. */
export class ExpiryHeap {
  readonly #heap: Node[] = []
  readonly #deadlinesMs: number[] = []

  /** How many nodes have a deadline. */
  get size(): number {
    return this.#heap.length
  }

  /** The node that falls due first. */
  peek(): Node | undefined {
    return this.#heap[0]
  }

  /** A copy, in no order. */
  all(): Node[] {
    return this.#heap.slice()
  }

  /** Adds a node that has a deadline and is not in the heap. */
  add(node: Node): void {
    assert(node.deadlineMs !== 0 && node.dueSlot === -1, 'a node enters the expiry heap once, with a deadline')
    this.#place(this.#heap.length, node)
    this.#settle(node.dueSlot, node)
  }

  /** Takes a node out; does nothing when it is not in. */
  remove(node: Node): void {
    const slot = node.dueSlot
    if (slot === -1) return
    assert(this.#heap[slot] === node, 'a node in the expiry heap is where it says')
    node.dueSlot = -1
    const last = this.#heap.pop() as Node
    this.#deadlinesMs.pop()
    if (last !== node) this.#settle(slot, last)
  }

  /** Puts the record that replaces `old` in its place, or adds or removes, as their deadlines ask. */
  replace(old: Node, node: Node): void {
    if (node.deadlineMs === 0) {
      this.remove(old)
    } else if (old.dueSlot === -1) {
      this.add(node)
    } else {
      const slot = old.dueSlot
      old.dueSlot = -1
      this.#settle(slot, node)
    }
  }

  /** Moves a node from a slot up or down, to where it belongs. */
  #settle(from: number, node: Node): void {
    let slot = from
    for (let parent = parentOf(slot); slot > 0 && !this.#isBefore(parent, node); parent = parentOf(slot)) {
      this.#place(slot, this.#heap[parent] as Node)
      slot = parent
    }
    for (let child = this.#firstBelow(slot); slot >= from && child !== -1 && this.#isBefore(child, node); ) {
      this.#place(slot, this.#heap[child] as Node)
      slot = child
      child = this.#firstBelow(slot)
    }
    this.#place(slot, node)
  }

  /** The slot right below that falls due first; -1: there is none. */
  #firstBelow(slot: number): number {
    const deadlinesMs = this.#deadlinesMs
    let first = slot * WIDTH + 1
    if (first >= deadlinesMs.length) return -1
    const end = Math.min(first + WIDTH, deadlinesMs.length)
    for (let other = first + 1; other < end; other += 1) {
      const aheadMs = (deadlinesMs[first] as number) - (deadlinesMs[other] as number)
      if (aheadMs > 0 || (aheadMs === 0 && this.#isBefore(other, this.#heap[first] as Node))) first = other
    }
    return first
  }

  #isBefore(slot: number, { deadlineMs, key }: Node): boolean {
    const ownMs = this.#deadlinesMs[slot] as number
    return ownMs !== deadlineMs ? ownMs < deadlineMs : (this.#heap[slot] as Node).key < key
  }

  #place(slot: number, node: Node): void {
    this.#heap[slot] = node
    this.#deadlinesMs[slot] = node.deadlineMs
    node.dueSlot = slot
  }
}

function parentOf(slot: number): number {
  return Math.floor((slot - 1) / WIDTH)
}
