/**
 * An incrementally updated count and checksum of a state's nodes, for verifying that a copy is intact.
 *
 * The sum covers the version of each node (its indexes and deadline), so it detects a stored node that is missing, outdated or should have
 * been deleted. Keys and values are covered by each stored row's own checksum instead, so the cost of a write does not depend on the length
 * of its value.
 */
import type { Node } from '../tree/node.ts'

export interface TreeChecksumData {
  readonly count: number
  /** 32 bits, signed. The order of the nodes does not matter. */
  readonly sum: number
}

export class TreeChecksum implements TreeChecksumData {
  count = 0
  sum = 0

  get data(): TreeChecksumData {
    return { count: this.count, sum: this.sum }
  }

  add(node: Node): void {
    this.addVersion(node.createdIndex, node.modifiedIndex, node.deadlineMs)
  }

  addVersion(createdIndex: number, modifiedIndex: number, deadlineMs: number): void {
    this.count += 1
    this.sum = (this.sum + hashOf(createdIndex, modifiedIndex, deadlineMs)) | 0
  }

  remove(node: Node): void {
    this.count -= 1
    this.sum = (this.sum - hashOf(node.createdIndex, node.modifiedIndex, node.deadlineMs)) | 0
  }

  equals(other: TreeChecksumData): boolean {
    return this.count === other.count && this.sum === other.sum
  }
}

function hashOf(createdIndex: number, modifiedIndex: number, deadlineMs: number): number {
  return mix(mix(mix(0x811c9dc5, createdIndex), modifiedIndex), deadlineMs)
}

function mix(hash: number, value: number): number {
  const low = Math.imul(hash ^ value, 0x85ebca6b)
  const high = Math.imul(low ^ (low >>> 13) ^ (value / 2 ** 32), 0xc2b2ae35)
  return high ^ (high >>> 16)
}
