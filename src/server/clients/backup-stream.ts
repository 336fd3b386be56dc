/**
 * Streams the member's whole state as a snapshot file, which is generated while it is sent.
 *
 * The rows are the same as in a snapshot for a lagging member. `disk/backup/format.ts` defines the format, and `http/muster/snapshot.ts`
 * checks permissions.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { writeSnapshot } from '../../disk/backup/format.ts'
import type { BackupStream } from '../../http/ports.ts'
import type { Driver } from '../../replica/driver.ts'
import type { Clock } from '../../replica/ports.ts'
import type { Replica } from '../../replica/replica.ts'

/** The longest pause between two chunks. */
const PAUSE_MS_MAX = 100

export interface BackupStreamParts {
  readonly driver: Pick<Driver, 'openStateView'>
  readonly replica: Pick<Replica, 'clockNowMs' | 'members'>
  readonly clock: Pick<Clock, 'wallMs'>
  readonly clusterId: string
  /** This member's name. */
  readonly name: string
  readonly version: string
}

/** Opens the state, at least as new as everything applied when it was called. */
export async function openBackupStream(parts: BackupStreamParts): Promise<BackupStream> {
  const { driver, replica, clock, clusterId, name: member, version } = parts
  const { stateMeta, chunks, release } = await driver.openStateView()
  const index = stateMeta.storeIndex
  const header = {
    takenAt: new Date(clock.wallMs()).toISOString(),
    version,
    clusterId,
    member,
    index,
    // `founding` is the id of the cluster incarnation (one creation of a cluster). A cluster that predates such ids uses its cluster id,
    // which still distinguishes it from any later incarnation.
    founding: replica.members.bindings.data.founding || clusterId,
    // The timestamp of the last entry may be old.
    clockMs: Math.floor(Math.max(stateMeta.stampMs, replica.clockNowMs())),
  }
  return { index, bytes: withRelease(writeSnapshot(header, throttleChunks(chunks)), release) }
}

/**
 * Yields the chunks, and pauses after each for as long as it took to read. A backup is not urgent, but clients share this thread, and on a
 * busy machine the OS schedules an always-busy thread late.
 */
async function* throttleChunks(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let beganMs = performance.now()
  for await (const chunk of chunks) {
    const tookMs = performance.now() - beganMs
    yield chunk
    await sleep(Math.min(tookMs, PAUSE_MS_MAX))
    beganMs = performance.now()
  }
}

async function* withRelease(bytes: AsyncIterable<Buffer>, release: () => void): AsyncGenerator<Buffer> {
  try {
    yield* bytes
  } finally {
    release()
  }
}
