/**
 * The count of a state's nodes and a sum over them, by which a copy shows that it is intact.
 *
 * Owns: the sum. It says which version of each node is there, so it finds a row that is missing, is old, or has come back. It leaves the
 * bytes of keys and values to the checksum of each row, and so costs a write the same however long its value is.
 */
import type { Node } from '../tree/node.ts'

export interface ProofData {
  readonly count: number
  /** 32 bits, signed. The order of the nodes does not matter. */
  readonly sum: number
}

export class Proof implements ProofData {
  count = 0
  sum = 0

  get data(): ProofData {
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

  equals(other: ProofData): boolean {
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
