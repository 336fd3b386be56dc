/**
 * What stays of the events that leave the window of the watchers: the changes of keys without a TTL.
 *
 * Owns: how far back these are kept, and copying them out of their blocks. So a flood of registrations pushes no configuration out, and
 * nothing is written twice while there is no such flood. Leaves to others: which events they are (`store/events/event.ts`).
 */

import { type Event, isRetained } from '../../store/events/event.ts'
import { blocksOf, rowBytes } from '../../store/events/event-blocks.ts'
import { type Purge, withoutPurged } from '../../store/events/purges.ts'
import type { CheckpointData } from '../../store/saving/state-capture.ts'
import { type Amount, lastOf, type StoredBlock } from './block.ts'
import type { HistoryFiles } from './history-files.ts'
import { writeBlocks } from './history-writer.ts'

/** The newest thinned block is written again with the next events until it has this size. Otherwise each checkpoint could add a file. */
const SMALL_BYTES_MAX = 64 * 1024

/** In memory at a time, after a purge. About 4 MiB. */
const REWRITTEN_BLOCKS_MAX = 16

export interface ThinningParts {
  readonly history: HistoryFiles
  readonly pause: () => Promise<void>
  /** Events up to this index were found damaged. */
  readonly lostTo: number
}

/** @param blocks with those of the cut. @returns the blocks of its checkpoint, in order. */
export async function thin(
  parts: ThinningParts,
  blocks: readonly StoredBlock[],
  {
    marks,
    retainedEvents,
    retentionBounds,
    purges,
  }: Pick<CheckpointData, 'marks' | 'retainedEvents' | 'retentionBounds' | 'purges'>,
): Promise<readonly StoredBlock[]> {
  const window = blocks.filter((block) => lastOf(block) > marks.clearedTo)
  const left = { events: retentionBounds.eventsMax, bytes: retentionBounds.bytesMax }
  /** Counts from the newest back. Whatever begins within the bounds is kept whole. */
  const fits = (amount: Amount | undefined): boolean => {
    if (amount === undefined || left.events <= 0 || left.bytes <= 0) return false
    left.events -= amount.events
    left.bytes -= amount.bytes
    return true
  }
  for (const { kept } of window) fits(kept)
  const fresh = retainedEvents.toReversed().filter((event) => fits({ events: 1, bytes: rowBytes(event) }))
  const gone = blocks.filter((block) => lastOf(block) <= marks.clearedTo && lastOf(block) > parts.lostTo)
  const staying = gone.toReversed().filter(({ kept }) => fits(kept))
  if (purges.length > 0) {
    const older = await rewrite(parts, staying.reverse(), purges)
    return [...older, ...(await writeApart(parts, fresh.reverse())), ...window]
  }
  const leaving = staying.filter((block) => block.isThinned !== true)
  const thinned = staying.filter((block) => block.isThinned === true)
  if (leaving.length + fresh.length === 0) return [...thinned.reverse(), ...window]
  if (thinned[0] !== undefined && thinned[0].bytes < SMALL_BYTES_MAX) leaving.push(thinned.shift() as StoredBlock)
  const events = [...(await keptIn(parts.history, leaving.reverse())), ...fresh.reverse()]
  return [...thinned.reverse(), ...(await writeApart(parts, events)), ...window]
}

/** Copies all blocks without what was purged. Their files can go then. */
async function rewrite(
  parts: ThinningParts,
  blocks: readonly StoredBlock[],
  purges: readonly Purge[],
): Promise<readonly StoredBlock[]> {
  const stored: StoredBlock[] = []
  for (let at = 0; at < blocks.length; at += REWRITTEN_BLOCKS_MAX) {
    const events = await keptIn(parts.history, blocks.slice(at, at + REWRITTEN_BLOCKS_MAX))
    stored.push(...(await writeApart(parts, withoutPurged(events, purges))))
  }
  return stored
}

async function keptIn(history: HistoryFiles, blocks: readonly StoredBlock[]): Promise<readonly Event[]> {
  const events: (readonly Event[])[] = []
  for (const block of blocks) events.push((await history.read(block))?.filter(isRetained) ?? [])
  return events.flat()
}

/** Into files of their own: a file stays for as long as any of its blocks does. */
async function writeApart({ history, pause }: ThinningParts, events: readonly Event[]): Promise<StoredBlock[]> {
  await history.close()
  const stored = await writeBlocks(history, blocksOf(events), undefined, pause)
  await history.close()
  return stored.map((block) => ({ ...block, isThinned: true }))
}
