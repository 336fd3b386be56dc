/**
 * A min-heap of the nodes that have a TTL, ordered by (deadline, key). Every node stores its slot, so renewing or removing a key leaves no
 * stale entry.
 *
 * A refresh moves a node from near the top to the bottom, and each node visited on the way is a cache miss. So the heap is wide and
 * shallow, and keeps the deadlines in a separate array.
 *
 * Service registrations are renewed long before they expire, so their order rarely matters. They wait unsorted, in one bucket per second.
 * The heap holds the bucket, and takes in its nodes only when that second arrives.
 */
import assert from 'node:assert'
import type { Node } from './node.ts'

/** Children per heap slot. Their deadlines fill one cache line. */
const ARITY = 8
const BUCKET_MS = 1000

/** The renewed nodes that expire in one second. The bucket sorts before all of them, and their `dueSlot` is their position in `nodes`. */
interface ExpiryBucket extends Pick<Node, 'deadlineMs' | 'dueSlot'> {
  readonly key: ''
  readonly nodes: Node[]
}

type HeapItem = Node | ExpiryBucket

/** Nodes with a deadline. The order of equal deadlines is that of the keys, so that all members agree. */
export class ExpiryHeap {
  readonly #heap: HeapItem[] = []
  readonly #deadlinesMs: number[] = []
  /** The buckets by their second. None is empty. */
  readonly #buckets = new Map<number, ExpiryBucket>()
  #nodesInBuckets = 0

  /** How many nodes have a deadline. */
  get size(): number {
    return this.#heap.length - this.#buckets.size + this.#nodesInBuckets
  }

  /** A lower bound for the earliest deadline. Undefined if there are no nodes. */
  get earliestMs(): number | undefined {
    return this.#deadlinesMs[0]
  }

  /** The node that expires first, unless that is after `untilMs`. */
  peek(untilMs = Number.POSITIVE_INFINITY): Node | undefined {
    for (let top = this.#heap[0]; top !== undefined && top.deadlineMs <= untilMs; top = this.#heap[0]) {
      if (!('nodes' in top)) return top
      this.#expandBucket(top)
    }
    return undefined
  }

  /** Returns an unordered copy of all nodes. */
  all(): Node[] {
    const nodes = this.#heap.slice()
    // Remove buckets from the back, so that none moves before it is removed. Nodes are not dereferenced, since each would be a cache miss.
    for (const { dueSlot } of [...this.#buckets.values()].sort((one, other) => other.dueSlot - one.dueSlot)) {
      nodes[dueSlot] = nodes.at(-1) as HeapItem
      nodes.pop()
    }
    for (const bucket of this.#buckets.values()) for (const node of bucket.nodes) nodes.push(node)
    return nodes as Node[]
  }

  /** Adds a node that has a deadline and is not in the heap. */
  add(node: Node): void {
    assert(node.deadlineMs !== 0 && node.dueSlot === -1, 'a node enters the expiry heap once, with a deadline')
    this.#push(node)
  }

  /** Removes a node. Does nothing if it is not in the heap. */
  remove(node: Node): void {
    const slot = node.dueSlot
    if (slot === -1) return
    if (this.#heap[slot] === node) return this.#removeItem(node)
    const bucket = this.#buckets.get(secondOf(node))
    assert(bucket?.nodes[slot] === node, 'the dueSlot of a node must match its position in the expiry heap or bucket')
    const last = bucket.nodes.pop() as Node
    if (last !== node) bucket.nodes[slot] = last
    last.dueSlot = slot
    node.dueSlot = -1
    this.#nodesInBuckets -= 1
    if (bucket.nodes.length === 0) this.#expandBucket(bucket)
  }

  /** As `replace`, for a node that will probably be renewed again in time. */
  renew(old: Node, node: Node): void {
    this.remove(old)
    const second = secondOf(node)
    let bucket = this.#buckets.get(second)
    if (bucket === undefined) {
      bucket = { key: '', deadlineMs: second * BUCKET_MS, dueSlot: -1, nodes: [] }
      this.#buckets.set(second, bucket)
      this.#push(bucket)
    }
    node.dueSlot = bucket.nodes.push(node) - 1
    this.#nodesInBuckets += 1
  }

  /** Replaces `old` with `node`. If only one of them has a deadline, this is an addition or a removal. */
  replace(old: Node, node: Node): void {
    if (node.deadlineMs === 0) {
      this.remove(old)
    } else if (old.dueSlot === -1 || this.#heap[old.dueSlot] !== old) {
      this.remove(old)
      this.add(node)
    } else {
      const slot = old.dueSlot
      old.dueSlot = -1
      this.#sift(slot, node)
    }
  }

  #expandBucket(bucket: ExpiryBucket): void {
    this.#removeItem(bucket)
    this.#buckets.delete(secondOf(bucket))
    this.#nodesInBuckets -= bucket.nodes.length
    for (const node of bucket.nodes) this.#push(node)
  }

  #push(item: HeapItem): void {
    this.#place(this.#heap.length, item)
    this.#sift(item.dueSlot, item)
  }

  #removeItem(item: HeapItem): void {
    const slot = item.dueSlot
    item.dueSlot = -1
    const last = this.#heap.pop() as HeapItem
    this.#deadlinesMs.pop()
    if (last !== item) this.#sift(slot, last)
  }

  /** Moves a node from a slot up or down, to where it belongs. */
  #sift(from: number, node: HeapItem): void {
    let slot = from
    for (let parent = parentOf(slot); slot > 0 && !this.#isBefore(parent, node); parent = parentOf(slot)) {
      this.#place(slot, this.#heap[parent] as HeapItem)
      slot = parent
    }
    for (let child = this.#earliestChild(slot); slot >= from && child !== -1 && this.#isBefore(child, node);) {
      this.#place(slot, this.#heap[child] as HeapItem)
      slot = child
      child = this.#earliestChild(slot)
    }
    this.#place(slot, node)
  }

  /** The child slot with the earliest deadline, or -1 if there is none. */
  #earliestChild(slot: number): number {
    const deadlinesMs = this.#deadlinesMs
    let first = slot * ARITY + 1
    if (first >= deadlinesMs.length) return -1
    const end = Math.min(first + ARITY, deadlinesMs.length)
    for (let other = first + 1; other < end; other += 1) {
      const aheadMs = (deadlinesMs[first] as number) - (deadlinesMs[other] as number)
      if (aheadMs > 0 || (aheadMs === 0 && this.#isBefore(other, this.#heap[first] as HeapItem))) first = other
    }
    return first
  }

  #isBefore(slot: number, { deadlineMs, key }: HeapItem): boolean {
    const ownMs = this.#deadlinesMs[slot] as number
    return ownMs !== deadlineMs ? ownMs < deadlineMs : (this.#heap[slot] as HeapItem).key < key
  }

  #place(slot: number, node: HeapItem): void {
    this.#heap[slot] = node
    this.#deadlinesMs[slot] = node.deadlineMs
    node.dueSlot = slot
  }
}

function parentOf(slot: number): number {
  return Math.floor((slot - 1) / ARITY)
}

function secondOf({ deadlineMs }: HeapItem): number {
  return Math.floor(deadlineMs / BUCKET_MS)
}
