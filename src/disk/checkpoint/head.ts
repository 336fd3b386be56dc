/**
 * The rows of a checkpoint that are JSON: its head, and one for each block of past events.
 *
 * Owns: their shapes, and the name of the folder. The head stands under the key of the marks, and a block under that of its first event.
 */

import type { Membership } from '../../raft/types.ts'
import { TreeChecksum, type TreeChecksumData } from '../../store/checksums/tree-checksum.ts'
import type { StateMetadata } from '../../store/saving/rows.ts'
import { firstOf, lastOf, type StoredBlock } from '../history/block.ts'
import type { DeadlineCounts } from './deadlines.ts'

export interface Head {
  readonly marks: StateMetadata
  /** As of the applied index. */
  readonly membership: Membership
  /** Of the rows of nodes. */
  readonly nodes: TreeChecksumData
  /** Of the rows of blocks. */
  readonly blocks: TreeChecksumData
  /** Missing: nothing was renewed. */
  readonly deadlines?: DeadlineCounts | undefined
}

export function folderOf(generation: number): string {
  return `keys-${generation}`
}

/** The generations among the names of a folder. */
export function generationsIn(names: readonly string[]): number[] {
  return names.flatMap((name) => (/^keys-\d+$/.test(name) ? [Number(name.slice(5))] : []))
}

export function proofOfBlocks(blocks: readonly StoredBlock[]): TreeChecksum {
  const proof = new TreeChecksum()
  for (const block of blocks) proof.addVersion(firstOf(block), lastOf(block), block.checksum)
  return proof
}
