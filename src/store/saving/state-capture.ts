/**
 * The two forms in which the state is captured at one applied index: `CheckpointData` for a checkpoint, and `StateImage` for a snapshot.
 *
 * Nodes are immutable, so both hold only references. They are captured in one step, and can be read at any pace while the tree changes.
 */

import type { TreeChecksumData } from '../checksums/tree-checksum.ts'
import type { Event } from '../events/event.ts'
import type { EventBlock } from '../events/event-blocks.ts'
import type { Purge } from '../events/purges.ts'
import type { RetentionBounds } from '../options.ts'
import type { NodeChange } from '../tree/changed-nodes.ts'
import type { Keyspace, TtlNodes } from '../tree/keyspace.ts'
import { captureListing, type DirectoryListing } from '../tree/listing.ts'
import type { Node } from '../tree/node.ts'
import { RESERVED_ROOT, ROOT } from '../tree/path.ts'
import type { StateMetadata } from './rows.ts'

/** The changes since the previous checkpoint. */
export interface CheckpointData {
  readonly stateMeta: StateMetadata
  /** The checksum of all nodes, changed or not. */
  readonly checksum: TreeChecksumData
  /** Whether `changes` has every node, changed or not. */
  readonly isFull: boolean
  /** Can be iterated only once. If a path appears twice, the later change wins. */
  readonly changes: Iterable<NodeChange>
  /** The nodes with a TTL, because renewals are not among the changes. Undefined if there were no renewals. */
  readonly ttlNodes: TtlNodes | undefined
  /** The new events. */
  readonly blocks: readonly EventBlock[]
  /** New events before `blocks`, which are already too old for watchers but are retained for users to browse. */
  readonly retainedEvents: readonly Event[]
  readonly retentionBounds: RetentionBounds
  /** Purges that still have to be applied to the events on disk. The new events are already filtered. */
  readonly purges: readonly Purge[]
  /** Call this once the new events can be read from disk. Until then they stay in memory. */
  markSaved(): void
}

export interface StateImage {
  readonly stateMeta: StateMetadata
  readonly checksum: TreeChecksumData
  /** Each directory comes before its contents. Can be iterated only once. */
  readonly nodes: Iterable<NodeChange>
  /** All events from `recentFrom` on. Older ones after `stateMeta.clearedTo` are on the disk. */
  readonly recentEvents: readonly Event[]
  /** May be below the first recent event, since not every index has an event. The disk, which may be gone, is not read for that gap. */
  readonly recentFrom: number
  /** All events that are not on disk yet. Undefined if the cluster retains no events beyond the watch window. */
  readonly unsavedEvents: readonly Event[] | undefined
  /** Purges that still have to be applied to the unsaved events and those on disk. */
  readonly purges: readonly Purge[]
  /** Reports that the events up to `index` could not be read from disk. */
  reportLost(index: number): void
}

/** Captures all current nodes except the two roots. */
export function captureNodes(tree: Keyspace): Iterable<NodeChange> {
  const take = (path: string): DirectoryListing =>
    captureListing(tree.find(path) as Node, { recursive: true, hidden: true })
  return nodesIn([take(ROOT), take(RESERVED_ROOT)])
}

function* nodesIn(pending: DirectoryListing[]): Generator<NodeChange, void, void> {
  for (let level = pending.pop(); level !== undefined; level = pending.pop()) {
    for (const node of level.nodes) yield [node.key, node]
    for (const subdirectory of level.subdirectories?.values() ?? []) pending.push(subdirectory)
  }
}
