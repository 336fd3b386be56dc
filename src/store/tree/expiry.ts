/**
 * Which nodes fall due, soonest first.
 *
 * Owns: a heap ordered by (deadline, key), in which every node knows its slot, so that renewing or removing a
 * key leaves nothing behind. Leaves to others: the clock, and what expiring does (removals.ts).
 *
 * A refresh takes a node from near the top to the bottom, and each node that it looks at on the way is a cache miss. So the heap is
 * wide and flat, and has the deadlines in an array of their own.
 *
 * The keys of a fleet are renewed long before they fall due, so their order hardly ever matters. They wait unsorted, in one cohort for each
 * second. The heap holds the cohort, and takes in its nodes only if that second comes.
 */
import assert from 'node:assert'
import type { Node } from './node.ts'

/** Slots below each slot. Their deadlines fill one cache line. */
const WIDTH = 8
const COHORT_MS = 1000

/** It sorts before all its nodes. Their `dueSlot` is their place in `nodes`. */
interface Cohort extends Pick<Node, 'deadlineMs' | 'dueSlot'> {
  readonly key: ''
  readonly nodes: Node[]
}

type Item = Node | Cohort

/** Nodes with a deadline. The order of equal deadlines is that of the keys, so that all members agree. */
export class ExpiryHeap {
  readonly #heap: Item[] = []
  readonly #deadlinesMs: number[] = []
  /** By their second. None is empty. */
  readonly #cohorts = new Map<number, Cohort>()
  #inCohorts = 0

  /** How many nodes have a deadline. */
  get size(): number {
    return this.#heap.length - this.#cohorts.size + this.#inCohorts
  }

  /** No node falls due earlier. Undefined: there is none. */
  get earliestMs(): number | undefined {
    return this.#deadlinesMs[0]
  }

  /** The node that falls due first, unless that is after `untilMs`. */
  peek(untilMs = Number.POSITIVE_INFINITY): Node | undefined {
    for (let top = this.#heap[0]; top !== undefined && top.deadlineMs <= untilMs; top = this.#heap[0]) {
      if (!('nodes' in top)) return top
      this.#dissolve(top)
    }
    return undefined
  }

  /** A copy, in no order. */
  all(): Node[] {
    const nodes = this.#heap.slice()
    // From the back, so that no cohort is moved before its turn. No node is looked at, which would be a cache miss for each.
    for (const { dueSlot } of [...this.#cohorts.values()].sort((one, other) => other.dueSlot - one.dueSlot)) {
      nodes[dueSlot] = nodes.at(-1) as Item
      nodes.pop()
    }
    for (const cohort of this.#cohorts.values()) for (const node of cohort.nodes) nodes.push(node)
    return nodes as Node[]
  }

  /** Adds a node that has a deadline and is not in the heap. */
  add(node: Node): void {
    assert(node.deadlineMs !== 0 && node.dueSlot === -1, 'a node enters the expiry heap once, with a deadline')
    this.#push(node)
  }

  /** Takes a node out; does nothing when it is not in. */
  remove(node: Node): void {
    const slot = node.dueSlot
    if (slot === -1) return
    if (this.#heap[slot] === node) return this.#pull(node)
    const cohort = this.#cohorts.get(secondOf(node))
    assert(cohort?.nodes[slot] === node, 'a node in the expiry heap is where it says')
    const last = cohort.nodes.pop() as Node
    if (last !== node) cohort.nodes[slot] = last
    last.dueSlot = slot
    node.dueSlot = -1
    this.#inCohorts -= 1
    if (cohort.nodes.length === 0) this.#dissolve(cohort)
  }

  /** As `replace`, for a node that will probably be renewed again in time. */
  renew(old: Node, node: Node): void {
    this.remove(old)
    const second = secondOf(node)
    let cohort = this.#cohorts.get(second)
    if (cohort === undefined) {
      cohort = { key: '', deadlineMs: second * COHORT_MS, dueSlot: -1, nodes: [] }
      this.#cohorts.set(second, cohort)
      this.#push(cohort)
    }
    node.dueSlot = cohort.nodes.push(node) - 1
    this.#inCohorts += 1
  }

  /** Puts the record that replaces `old` in its place, or adds or removes, as their deadlines ask. */
  replace(old: Node, node: Node): void {
    if (node.deadlineMs === 0) {
      this.remove(old)
    } else if (old.dueSlot === -1 || this.#heap[old.dueSlot] !== old) {
      this.remove(old)
      this.add(node)
    } else {
      const slot = old.dueSlot
      old.dueSlot = -1
      this.#settle(slot, node)
    }
  }

  #dissolve(cohort: Cohort): void {
    this.#pull(cohort)
    this.#cohorts.delete(secondOf(cohort))
    this.#inCohorts -= cohort.nodes.length
    for (const node of cohort.nodes) this.#push(node)
  }

  #push(item: Item): void {
    this.#place(this.#heap.length, item)
    this.#settle(item.dueSlot, item)
  }

  #pull(item: Item): void {
    const slot = item.dueSlot
    item.dueSlot = -1
    const last = this.#heap.pop() as Item
    this.#deadlinesMs.pop()
    if (last !== item) this.#settle(slot, last)
  }

  /** Moves a node from a slot up or down, to where it belongs. */
  #settle(from: number, node: Item): void {
    let slot = from
    for (let parent = parentOf(slot); slot > 0 && !this.#isBefore(parent, node); parent = parentOf(slot)) {
      this.#place(slot, this.#heap[parent] as Item)
      slot = parent
    }
    for (let child = this.#firstBelow(slot); slot >= from && child !== -1 && this.#isBefore(child, node); ) {
      this.#place(slot, this.#heap[child] as Item)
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
      if (aheadMs > 0 || (aheadMs === 0 && this.#isBefore(other, this.#heap[first] as Item))) first = other
    }
    return first
  }

  #isBefore(slot: number, { deadlineMs, key }: Item): boolean {
    const ownMs = this.#deadlinesMs[slot] as number
    return ownMs !== deadlineMs ? ownMs < deadlineMs : (this.#heap[slot] as Item).key < key
  }

  #place(slot: number, node: Item): void {
    this.#heap[slot] = node
    this.#deadlinesMs[slot] = node.deadlineMs
    node.dueSlot = slot
  }
}

function parentOf(slot: number): number {
  return Math.floor((slot - 1) / WIDTH)
}

function secondOf({ deadlineMs }: Item): number {
  return Math.floor(deadlineMs / COHORT_MS)
}
