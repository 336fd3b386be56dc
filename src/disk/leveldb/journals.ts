/**
 * Parses LevelDB's journals (its `.log` files), which hold the batches written since the newest tables, and checks them for gaps.
 *
 * Each batch begins with the sequence number of its first row (u64) and its row count (u32). So the next batch must continue from there, in
 * the same journal or the next. The record format is in `log-file.ts`.
 */
import type { Row } from '../../store/saving/rows.ts'
import { FieldReader } from './fields.ts'
import type { LevelLogFile } from './log-file.ts'

const BATCH_HEADER_BYTES = 12
const VALUE = 1

/** A gap in a journal: the file's name and a description. */
export interface JournalGap {
  readonly name: string
  readonly what: string
}

export interface JournalRules {
  /**
   * The last sequence number in the MANIFEST. The first journal must begin no later than the next number. It does not show how far the last
   * journal must reach, because it also counts writes that failed on disk.
   */
  readonly lastSequence: number
  /**
   * Whether a crash may have torn the end of a journal that is not the last. Releases with format 1 deleted rows without syncing, and
   * LevelDB does not sync a journal when it switches to the next.
   */
  readonly allowTornEnd: boolean
}

/** @param journals Ordered by file number. @returns the first gap. */
export function findGap(
  journals: readonly (LevelLogFile & { readonly name: string })[],
  { lastSequence, allowTornEnd }: JournalRules,
): JournalGap | undefined {
  /** The next expected sequence number. Undefined before the first batch. */
  let next: number | undefined
  let torn: JournalGap | undefined
  for (const { name, records, tornAt, damagedAt } of journals) {
    for (const [at, batch] of records.entries()) {
      if (batch.length < BATCH_HEADER_BYTES) return { name, what: 'it holds something that is no batch' }
      if (torn !== undefined && !allowTornEnd) return torn
      const first = batch.readUInt32LE(0) + batch.readUInt32LE(4) * 2 ** 32
      const isOutOfSequence = next === undefined ? first > lastSequence + 1 : first !== next
      const isGapAllowed = allowTornEnd && at === 0 && next !== undefined && first > next
      if (isOutOfSequence && !isGapAllowed) return { name, what: `writes in front of number ${first} are missing` }
      next = first + batch.readUInt32LE(8)
    }
    if (damagedAt !== undefined) return { name, what: `the record at byte ${damagedAt} is not what was written` }
    if (tornAt !== undefined) torn = { name, what: `it ends in the middle of a record, at byte ${tornAt}` }
  }
  return undefined
}

/** Each row is its type, its key and, unless it is a deletion, its value. The results are views of `batch`. @throws FieldError */
export function rowsOfBatch(batch: Buffer): Row[] {
  const rows: Row[] = []
  const fields = new FieldReader(batch, BATCH_HEADER_BYTES)
  while (fields.at < batch.length) {
    const kind = fields.take(1)[0]
    const key = fields.lengthPrefixed()
    rows.push(kind === VALUE ? { type: 'put', key, value: fields.lengthPrefixed() } : { type: 'del', key })
  }
  return rows
}
