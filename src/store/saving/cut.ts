/**
 * A state at one applied index, taken in one step and read at any pace.
 *
 * Owns: the two forms. A cut is what a checkpoint writes, and an image is what a snapshot sends. Nodes are immutable, so both hold only
 * references, and the tree moves on meanwhile.
 */

import type { ProofData } from '../checksums/proof.ts'
import type { Event } from '../events/event.ts'
import type { EventBlock } from '../events/event-blocks.ts'
import type { Purge } from '../events/purges.ts'
import type { KeptBounds } from '../options.ts'
import type { Change } from '../tree/changed.ts'
import type { Keyspace, Timed } from '../tree/keyspace.ts'
import { type Listing, takeListing } from '../tree/listing.ts'
import type { Node } from '../tree/node.ts'
import { RESERVED_ROOT, ROOT } from '../tree/path.ts'
import type { Marks } from './rows.ts'

/** What a state has gained and lost since the cut before. */
export interface Cut {
  readonly marks: Marks
  /** Of all nodes. */
  readonly proof: ProofData
  /** Whether `changes` has every node, changed or not. */
  readonly isWhole: boolean
  /** To be read once. Of two changes of one path the later counts. */
  readonly changes: Iterable<Change>
  /** Renewals are not among the changes. Undefined: there were none. */
  readonly timed: Timed | undefined
  /** The new events. */
  readonly blocks: readonly EventBlock[]
  /** New events before those, which have left the window already and are kept. */
  readonly passed: readonly Event[]
  readonly keptBounds: KeptBounds
  /** The events on the disk may still have what these take out. The new ones do not. */
  readonly purges: readonly Purge[]
  /** To be called when those can be read from the disk. Until then they stay in memory. */
  saved(): void
}

export interface Image {
  readonly marks: Marks
  readonly proof: ProofData
  /** Each directory before what is in it. To be read once. */
  readonly nodes: Iterable<Change>
  /** All events from `recentFrom` on. Older ones after `marks.clearedTo` are on the disk. */
  readonly recent: readonly Event[]
  /** It may lie before the first of them, since not every index has an event. The disk, which may be gone, is not asked about that gap. */
  readonly recentFrom: number
  /** All that are not on the disk yet. Undefined: the cluster keeps no events beyond the window. */
  readonly unsaved: readonly Event[] | undefined
  /** As in a cut. */
  readonly purges: readonly Purge[]
  /** Says that events up to `index` could not be read there. */
  lost(index: number): void
}

/** Every node of this moment but the two roots. */
export function takeNodes(tree: Keyspace): Iterable<Change> {
  const take = (path: string): Listing => takeListing(tree.find(path) as Node, { recursive: true, hidden: true })
  return nodesIn([take(ROOT), take(RESERVED_ROOT)])
}

function* nodesIn(pending: Listing[]): Generator<Change, void, void> {
  for (let level = pending.pop(); level !== undefined; level = pending.pop()) {
    for (const node of level.nodes) yield [node.key, node]
    for (const below of level.below?.values() ?? []) pending.push(below)
  }
}
