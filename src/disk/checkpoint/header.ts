/**
 * The checkpoint's header row, and the folder names of its generations (numbered copies).
 *
 * The header and the rows that describe history blocks are JSON. The header is stored under `STATE_METADATA_KEY`, and a block under the key
 * of its first event. The stored field `marks` holds the state metadata: the store's indexes, clock and counters.
 */

import type { Membership } from '../../raft/types.ts'
import { TreeChecksum, type TreeChecksumData } from '../../store/checksums/tree-checksum.ts'
import type { StateMetadata } from '../../store/saving/rows.ts'
import { firstIndexOf, lastIndexOf, type StoredBlock } from '../history/block.ts'
import type { DeadlineCounts } from './deadlines.ts'

export interface CheckpointHeader {
  /** The indexes, clock and counters of the state. */
  readonly marks: StateMetadata
  /** As of the applied index. */
  readonly membership: Membership
  /** The count and checksum of the node rows. */
  readonly nodes: TreeChecksumData
  /** The count and checksum of the block rows. */
  readonly blocks: TreeChecksumData
  /** Missing if no deadline was renewed. */
  readonly deadlines?: DeadlineCounts | undefined
}

export function generationFolder(generation: number): string {
  return `keys-${generation}`
}

/** The generation numbers in a folder listing. */
export function generationsIn(names: readonly string[]): number[] {
  return names.flatMap((name) => (/^keys-\d+$/.test(name) ? [Number(name.slice(5))] : []))
}

export function checksumOfBlocks(blocks: readonly StoredBlock[]): TreeChecksum {
  const checksum = new TreeChecksum()
  for (const block of blocks) checksum.addVersion(firstIndexOf(block), lastIndexOf(block), block.checksum)
  return checksum
}
