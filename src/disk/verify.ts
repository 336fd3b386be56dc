/**
 * Reads all data again while the member runs.
 *
 * Owns: telling damage from files that only changed meanwhile. Leaves to others: the pace, and what is done about damage
 * (`server/health/scrub.ts`).
 */
import type { Index } from '../raft/types.ts'
import type { Damage } from '../store/errors.ts'
import type { Generation } from './checkpoint/generation.ts'
import { folderOf, type Head } from './checkpoint/head.ts'
import { readCheckpoint } from './checkpoint/read.ts'
import { isDamage, LAST_WRITES } from './errors.ts'
import type { Files, Pace } from './files.ts'
import { lastOf, type StoredBlock } from './history/block.ts'
import type { HistoryFiles } from './history/history-files.ts'

/** LevelDB merges files while they are read, which looks like damage. It is believed when it shows so many times in a row. */
const ATTEMPTS = 3

export interface Findings {
  /** Of the log or the checkpoint. Its `file` begins at the data directory. */
  readonly damage: Damage | undefined
  /** Past events up to this index cannot be read. 0: all can. */
  readonly lostTo: number
}

export async function verifyCheckpoint(files: Files, generation: Generation, pace: Pace): Promise<Damage | undefined> {
  let damage: Damage | undefined
  for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
    const release = generation.table?.hold()
    const { number, savedIndex } = generation
    try {
      const read = await readCheckpoint(files, number, { pace })
      const flaw = read.flaw ?? rollback(number, read.head, savedIndex)
      if (flaw === undefined) return undefined
      damage = files.damaged(flaw).damage
    } catch (error) {
      if (!isDamage(error)) throw error
      damage = error.damage
    } finally {
      await release?.()
    }
  }
  return damage
}

/** A journal that has lost its end leaves an older checkpoint, whose proof holds. The log may no longer reach back to it. */
function rollback(generation: number, { marks }: Head, savedIndex: Index): Damage | undefined {
  if (marks.appliedIndex >= savedIndex) return undefined
  const what = `it stands at entry ${marks.appliedIndex}, and was saved at entry ${savedIndex}`
  return { file: folderOf(generation), what, missing: LAST_WRITES }
}

/** The caller holds the blocks. */
export async function verifyHistory(
  history: HistoryFiles,
  blocks: readonly StoredBlock[],
  pace: Pace,
): Promise<number> {
  for (const block of blocks.toReversed()) {
    if ((await history.read(block)) === undefined) return lastOf(block)
    await pace(block.bytes)
  }
  return 0
}
