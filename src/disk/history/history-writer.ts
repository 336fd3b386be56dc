/**
 * Encodes new events one block at a time, and writes them to the history files with a bounded buffer.
 */
import { ByteWriter } from '../../store/bytes.ts'
import type { EventBlock } from '../../store/events/event-blocks.ts'
import { decodeEvents } from '../../store/events/event-rows.ts'
import { blockOfRow, encodeBlock, retainedTotalsOf, runsOf, type StoredBlock } from './block.ts'
import type { HistoryFiles, NewBlock } from './history-files.ts'
import type { ValueRefs } from './value-refs.ts'

/** Encoded blocks are buffered up to this size, and then share one sync. The log's next sync has to wait for that sync. */
const BUFFERED_BYTES_MAX = 1024 * 1024

const writer = new ByteWriter()

/** @param valueRefs If undefined, the blocks contain all their values. */
export async function writeBlocks(
  history: HistoryFiles,
  blocks: readonly EventBlock[],
  valueRefs: ValueRefs | undefined,
  pause: () => Promise<void>,
): Promise<readonly StoredBlock[]> {
  const stored: StoredBlock[] = []
  let buffered: NewBlock[] = []
  let bufferedBytes = 0
  for (const block of blocks) {
    const { events, bytes } = block
    const refs = events.map((event) => valueRefs?.refFor(event))
    const segments = new Set<number>()
    for (const ref of refs) {
      if (ref?.value !== undefined) segments.add(ref.value.segment.number)
      if (ref?.prevValue !== undefined) segments.add(ref.prevValue.segment.number)
    }
    writer.rewind()
    const content = encodeBlock(writer, events, refs)
    buffered.push({ runs: runsOf(events), bytes, segments: [...segments], ...retainedTotalsOf(events), content })
    bufferedBytes += content.length
    if (bufferedBytes < BUFFERED_BYTES_MAX && block !== blocks.at(-1)) {
      await pause()
      continue
    }
    stored.push(...(await history.append(buffered)))
    buffered = []
    bufferedBytes = 0
  }
  return stored
}

/** Writes rows of events, in the form that a snapshot carries, as blocks. */
export function writeRows(history: HistoryFiles, rows: readonly Buffer[]): Promise<readonly StoredBlock[]> {
  const blocks = rows.map((row): NewBlock => {
    const events = decodeEvents(row)
    const content = blockOfRow(row, events.length)
    return { runs: runsOf(events), bytes: row.length, segments: [], ...retainedTotalsOf(events), content }
  })
  return history.append(blocks)
}
