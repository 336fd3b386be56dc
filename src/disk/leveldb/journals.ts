/**
 * LevelDB's journals: what was written since the newest tables, batch after batch.
 *
 * Owns: whether they are all there. Each batch begins with the number of its first row (u64) and the count of its rows (u32), so the next
 * batch must go on from there, in the same journal or in the next. Leaves to others: taking the files apart (`log-file.ts`).
 */
import type { Row } from '../../store/saving/rows.ts'
import { FieldReader } from './fields.ts'
import type { LogFile } from './log-file.ts'

const BATCH_HEADER_BYTES = 12
const VALUE = 1

/** A journal that is not whole. */
export interface JournalGap {
  readonly name: string
  readonly what: string
}

export interface JournalRules {
  /**
   * Of the last row that the MANIFEST knows of. It says where the first journal begins at the latest, and not how far the last one must go: a
   * write that the disk refused was counted too.
   */
  readonly lastSequence: number
  /**
   * Whether a crash may have torn the end of a journal that is not the last. Releases with format 1 deleted rows without syncing them, and
   * LevelDB does not sync a journal that it leaves for the next.
   */
  readonly mayLackEnds: boolean
}

/** @param journals in the order of their numbers. @returns the first thing that is missing. */
export function findGap(
  journals: readonly (LogFile & { readonly name: string })[],
  { lastSequence, mayLackEnds }: JournalRules,
): JournalGap | undefined {
  /** The row that comes next; undefined before the first batch. */
  let next: number | undefined
  let torn: JournalGap | undefined
  for (const { name, records, tornAt, damagedAt } of journals) {
    for (const [at, batch] of records.entries()) {
      if (batch.length < BATCH_HEADER_BYTES) return { name, what: 'it holds something that is no batch' }
      if (torn !== undefined && !mayLackEnds) return torn
      const first = batch.readUInt32LE(0) + batch.readUInt32LE(4) * 2 ** 32
      const isLate = next === undefined ? first > lastSequence + 1 : first !== next
      const isExcused = mayLackEnds && at === 0 && next !== undefined && first > next
      if (isLate && !isExcused) return { name, what: `writes in front of number ${first} are missing` }
      next = first + batch.readUInt32LE(8)
    }
    if (damagedAt !== undefined) return { name, what: `the record at byte ${damagedAt} is not what was written` }
    if (tornAt !== undefined) torn = { name, what: `it ends in the middle of a record, at byte ${tornAt}` }
  }
  return undefined
}

/** Each row is its kind, its key and, unless it is a deletion, its value. They are views of `batch`. @throws FieldError */
export function rowsOfBatch(batch: Buffer): Row[] {
  const rows: Row[] = []
  const fields = new FieldReader(batch, BATCH_HEADER_BYTES)
  while (fields.at < batch.length) {
    const kind = fields.take(1)[0]
    const key = fields.string()
    rows.push(kind === VALUE ? { type: 'put', key, value: fields.string() } : { type: 'del', key })
  }
  return rows
}
