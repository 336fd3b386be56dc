/**
 * Thins out the events that leave the watch window, retaining only changes to keys without a TTL.
 *
 * These events are copied into blocks of their own, up to a limit. So a flood of service registrations does not evict configuration
 * changes, and nothing is written twice while there is no such flood. `store/events/event.ts` defines which events are retained.
 */

import { type Event, isRetained } from '../../store/events/event.ts'
import { blocksOf, rowBytes } from '../../store/events/event-blocks.ts'
import { type Purge, withoutPurged } from '../../store/events/purges.ts'
import type { CheckpointData } from '../../store/saving/state-capture.ts'
import { type EventTotals, lastIndexOf, type StoredBlock } from './block.ts'
import type { HistoryFiles } from './history-files.ts'
import { writeBlocks } from './history-writer.ts'

/** The newest thinned block is rewritten with the next events until it has this size. Otherwise each checkpoint could add a file. */
const SMALL_BYTES_MAX = 64 * 1024

/** The number of blocks held in memory at a time when rewriting after a purge. About 4 MiB. */
const REWRITTEN_BLOCKS_MAX = 16

export interface ThinningParts {
  readonly history: HistoryFiles
  readonly pause: () => Promise<void>
  /** Events up to this index were found damaged. */
  readonly lostUpToIndex: number
}

/** @param blocks All blocks, including the new ones of this checkpoint. @returns the blocks that the checkpoint keeps, in order. */
export async function pruneHistory(
  parts: ThinningParts,
  blocks: readonly StoredBlock[],
  {
    stateMeta: stateMetadata,
    retainedEvents,
    retentionBounds,
    purges,
  }: Pick<CheckpointData, 'stateMeta' | 'retainedEvents' | 'retentionBounds' | 'purges'>,
): Promise<readonly StoredBlock[]> {
  const window = blocks.filter((block) => lastIndexOf(block) > stateMetadata.clearedTo)
  const budget = { events: retentionBounds.eventsMax, bytes: retentionBounds.bytesMax }
  /** Charges the budget, from the newest events to the oldest. A block that starts within the budget is kept whole. */
  const chargeBudget = (amount: EventTotals | undefined): boolean => {
    if (amount === undefined || budget.events <= 0 || budget.bytes <= 0) return false
    budget.events -= amount.events
    budget.bytes -= amount.bytes
    return true
  }
  for (const { kept: retainedTotals } of window) chargeBudget(retainedTotals)
  const newEvents = retainedEvents.toReversed().filter((event) => chargeBudget({ events: 1, bytes: rowBytes(event) }))
  const outsideWindow = blocks.filter(
    (block) => lastIndexOf(block) <= stateMetadata.clearedTo && lastIndexOf(block) > parts.lostUpToIndex,
  )
  const keptBlocks = outsideWindow.toReversed().filter(({ kept: retainedTotals }) => chargeBudget(retainedTotals))
  if (purges.length > 0) {
    const older = await rewrite(parts, keptBlocks.reverse(), purges)
    return [...older, ...(await writeToOwnFiles(parts, newEvents.reverse())), ...window]
  }
  const blocksToThin = keptBlocks.filter((block) => block.isThinned !== true)
  const thinned = keptBlocks.filter((block) => block.isThinned === true)
  if (blocksToThin.length + newEvents.length === 0) return [...thinned.reverse(), ...window]
  if (thinned[0] !== undefined && thinned[0].bytes < SMALL_BYTES_MAX) blocksToThin.push(thinned.shift() as StoredBlock)
  const events = [...(await readRetainedEvents(parts.history, blocksToThin.reverse())), ...newEvents.reverse()]
  return [...thinned.reverse(), ...(await writeToOwnFiles(parts, events)), ...window]
}

/** Copies all blocks without the purged events, so that their old files can be deleted. */
async function rewrite(
  parts: ThinningParts,
  blocks: readonly StoredBlock[],
  purges: readonly Purge[],
): Promise<readonly StoredBlock[]> {
  const stored: StoredBlock[] = []
  for (let at = 0; at < blocks.length; at += REWRITTEN_BLOCKS_MAX) {
    const events = await readRetainedEvents(parts.history, blocks.slice(at, at + REWRITTEN_BLOCKS_MAX))
    stored.push(...(await writeToOwnFiles(parts, withoutPurged(events, purges))))
  }
  return stored
}

async function readRetainedEvents(history: HistoryFiles, blocks: readonly StoredBlock[]): Promise<readonly Event[]> {
  const events: (readonly Event[])[] = []
  for (const block of blocks) events.push((await history.read(block))?.filter(isRetained) ?? [])
  return events.flat()
}

/** Uses separate files, because a file is kept for as long as any of its blocks is. */
async function writeToOwnFiles({ history, pause }: ThinningParts, events: readonly Event[]): Promise<StoredBlock[]> {
  await history.close()
  const stored = await writeBlocks(history, blocksOf(events), undefined, pause)
  await history.close()
  return stored.map((block) => ({ ...block, isThinned: true }))
}
