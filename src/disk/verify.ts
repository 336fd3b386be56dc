/**
 * Verifies the checkpoint and the history while the member runs.
 *
 * It distinguishes damage from files that merely changed during the read. `server/health/scrub.ts` sets the rate and handles damage.
 */
import type { Index } from '../raft/types.ts'
import type { Damage } from '../store/errors.ts'
import type { Generation } from './checkpoint/generation.ts'
import { type CheckpointHeader, generationFolder } from './checkpoint/header.ts'
import { readCheckpoint } from './checkpoint/read.ts'
import { isDamage, LAST_WRITES_LOST } from './errors.ts'
import type { Files, Throttle } from './files.ts'
import { lastIndexOf, type StoredBlock } from './history/block.ts'
import type { HistoryFiles } from './history/history-files.ts'

/**
 * LevelDB may compact files while they are read, which looks like damage. Damage is reported only after this many consecutive failed
 * attempts.
 */
const ATTEMPTS = 3

export interface StorageVerifyResult {
  /** Damage to the log or the checkpoint. Its `file` is relative to the data directory. */
  readonly damage: Damage | undefined
  /** Past events up to this index are unreadable. 0 if all are readable. */
  readonly lostUpToIndex: number
}

export async function verifyCheckpoint(
  files: Files,
  generation: Generation,
  throttle: Throttle,
): Promise<Damage | undefined> {
  let damage: Damage | undefined
  for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
    const release = generation.db?.pinFiles()
    const { number, savedIndex } = generation
    try {
      const read = await readCheckpoint(files, number, { throttle })
      const fileDamage = read.fileDamage ?? detectRollback(number, read.header, savedIndex)
      if (fileDamage === undefined) return undefined
      damage = files.damageError(fileDamage).damage
    } catch (error) {
      if (!isDamage(error)) throw error
      damage = error.damage
    } finally {
      await release?.()
    }
  }
  return damage
}

/** A truncated journal leaves an older checkpoint whose checksums are still valid. The log may no longer reach back to that checkpoint. */
function detectRollback(
  generation: number,
  { marks: stateMetadata }: CheckpointHeader,
  savedIndex: Index,
): Damage | undefined {
  if (stateMetadata.appliedIndex >= savedIndex) return undefined
  const what = `it stands at entry ${stateMetadata.appliedIndex}, and was saved at entry ${savedIndex}`
  return { file: generationFolder(generation), what, missing: LAST_WRITES_LOST }
}

/** Returns the last index of the newest damaged block, or 0. The caller must keep the blocks from being deleted. */
export async function verifyHistory(
  history: HistoryFiles,
  blocks: readonly StoredBlock[],
  throttle: Throttle,
): Promise<number> {
  for (const block of blocks.toReversed()) {
    if ((await history.read(block)) === undefined) return lastIndexOf(block)
    await throttle(block.bytes)
  }
  return 0
}
