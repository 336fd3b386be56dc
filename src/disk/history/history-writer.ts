/**
 * New events on their way into the history's files.
 *
 * Owns: encoding them a block at a time, and how much of that waits in memory.
 */
import { ByteWriter } from '../../store/bytes.ts'
import type { EventBlock } from '../../store/events/event-blocks.ts'
import { decodeEvents } from '../../store/events/event-rows.ts'
import { blockOfRow, encodeBlock, keptOf, runsOf, type StoredBlock } from './block.ts'
import type { HistoryFiles, NewBlock } from './history-files.ts'
import type { Referrals } from './referrals.ts'

/** Encoded blocks wait until there are so many bytes of them, and then share one sync. The log's next sync waits behind that one. */
const WAITING_BYTES_MAX = 1024 * 1024

const writer = new ByteWriter()

/** @param referrals Without them the blocks hold all values. */
export async function writeBlocks(
  history: HistoryFiles,
  blocks: readonly EventBlock[],
  referrals: Referrals | undefined,
  pause: () => Promise<void>,
): Promise<readonly StoredBlock[]> {
  const stored: StoredBlock[] = []
  let waiting: NewBlock[] = []
  let waitingBytes = 0
  for (const block of blocks) {
    const { events, bytes } = block
    const referred = events.map((event) => referrals?.of(event))
    const segments = new Set<number>()
    for (const referral of referred) {
      if (referral?.value !== undefined) segments.add(referral.value.segment.number)
      if (referral?.prevValue !== undefined) segments.add(referral.prevValue.segment.number)
    }
    writer.rewind()
    const content = encodeBlock(writer, events, referred)
    waiting.push({ runs: runsOf(events), bytes, segments: [...segments], ...keptOf(events), content })
    waitingBytes += content.length
    if (waitingBytes < WAITING_BYTES_MAX && block !== blocks.at(-1)) {
      await pause()
      continue
    }
    stored.push(...(await history.append(waiting)))
    waiting = []
    waitingBytes = 0
  }
  return stored
}

/** Of rows of events, as a snapshot carries them. */
export function writeRows(history: HistoryFiles, rows: readonly Buffer[]): Promise<readonly StoredBlock[]> {
  const blocks = rows.map((row): NewBlock => {
    const events = decodeEvents(row)
    const content = blockOfRow(row, events.length)
    return { runs: runsOf(events), bytes: row.length, segments: [], ...keptOf(events), content }
  })
  return history.append(blocks)
}
