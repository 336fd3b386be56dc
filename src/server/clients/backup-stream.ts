/**
 * All that this member holds, as a snapshot file that is made while it is sent.
 *
 * Owns: which moment it shows, and its head. Members that are far behind are sent the same rows. Leaves to others: the file's format
 * (`disk/backup/format.ts`), who may have it (`http/muster/snapshot.ts`).
 */
import { setTimeout as rest } from 'node:timers/promises'
import { writeSnapshot } from '../../disk/backup/format.ts'
import type { BackupStream } from '../../http/ports.ts'
import type { Driver } from '../../replica/driver.ts'
import type { Clock } from '../../replica/ports.ts'
import type { Replica } from '../../replica/replica.ts'

/** Milliseconds. */
const REST_MS_MAX = 100

export interface SavingParts {
  readonly driver: Pick<Driver, 'openState'>
  readonly replica: Pick<Replica, 'clockNowMs' | 'members'>
  readonly clock: Pick<Clock, 'wallMs'>
  readonly clusterId: string
  /** This member's name. */
  readonly name: string
  readonly version: string
}

/** Opens the state, at least as new as everything applied when it was called. */
export async function openSavedState(parts: SavingParts): Promise<BackupStream> {
  const { driver, replica, clock, clusterId, name: member, version } = parts
  const { marks, chunks, release } = await driver.openState()
  const index = marks.storeIndex
  const head = {
    ...{ takenAt: new Date(clock.wallMs()).toISOString(), version, clusterId, member, index },
    // A cluster that is older than such ids is still another one than any that is founded after it.
    founding: replica.members.bindings.data.founding || clusterId,
    // The last entry may be long ago.
    clockMs: Math.floor(Math.max(marks.stampMs, replica.clockNowMs())),
  }
  return { index, bytes: closing(writeSnapshot(head, gently(chunks)), release) }
}

/**
 * Hands the chunks on, and rests after each for as long as it took to read. Nobody waits for a backup, but clients do for this thread, and
 * on a busy machine one that always has work gets its turn late.
 */
async function* gently(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let beganMs = performance.now()
  for await (const chunk of chunks) {
    const tookMs = performance.now() - beganMs
    yield chunk
    await rest(Math.min(tookMs, REST_MS_MAX))
    beganMs = performance.now()
  }
}

async function* closing(bytes: AsyncIterable<Buffer>, release: () => void): AsyncGenerator<Buffer> {
  try {
    yield* bytes
  } finally {
    release()
  }
}
