/**
 * The storage of a real data directory.
 *
 * Owns: putting it together, its sizes, its pace, and taking a deleted directory back. Leaves to others: the directory and its lock
 * (`data-directory.ts`), everything else (`storage.ts`).
 */

import { randomInt } from 'node:crypto'
import { mkdir, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { setImmediate as nextPass, setTimeout as wait } from 'node:timers/promises'
import type { Log } from '../platform/logger.ts'
import { syncFolder } from '../platform/sync-folder.ts'
import type { Checkpoint, LogMetadata, LogWrite } from '../replica/disk.ts'
import { folderOf } from './checkpoint/head.ts'
import type { ReadOptions } from './checkpoint/read.ts'
import { Spread } from './checkpoint/spread.ts'
import { lockDirectory, STORE_FOLDER } from './data-directory.ts'
import { isDamage, openFailed } from './errors.ts'
import type { OldDatabase } from './formats/migration.ts'
import type { LevelDb } from './leveldb/level-table.ts'
import { Storage, type StorageParts } from './storage.ts'
import { systemFiles } from './system-files.ts'
import { existingPartOf, sizeOf } from './usage.ts'
import { bytesOfEntries } from './wal/entries.ts'
import { NO_LOG, type RecoveredLog, recoverLog } from './wal/recover.ts'
import { WriteHold } from './write-hold.ts'

/** Too small: writes often wait for a new file. Too large: the log keeps much that nobody needs. */
export const SEGMENT_BYTES = 4 * 1024 * 1024

/** Between two attempts at a repair. */
const RETRY_MS = 2000

export interface DatabaseOptions {
  readonly log?: Pick<Log, 'info' | 'warn'>
  /** Default `SEGMENT_BYTES`. */
  readonly segmentBytes?: number
  /** Default `WRITE_BUFFER_BYTES`. */
  readonly writeBufferBytes?: number
  /** Hears how far a migration is. */
  readonly progress?: ReadOptions['progress']
}

const SILENT = { info() {}, warn() {} }

interface Home {
  readonly directory: string
  /** Of its file system. */
  readonly device: number
  readonly hold: WriteHold
}

export class Database extends Storage {
  readonly hold: WriteHold
  readonly #home: Home
  readonly #spread = new Spread()
  #lock: LevelDb

  private constructor(parts: StorageParts, recovered: RecoveredLog, home: Home, lock: LevelDb) {
    const pause = (): Promise<void> => this.#spread.pause()
    super({ ...parts, pause }, recovered)
    this.hold = home.hold
    this.#home = home
    this.#lock = lock
  }

  /**
   * Opens `directory`, which is made (for this user only) when it does not exist. Data of an older format are migrated. `load` comes next.
   *
   * @throws StoreError MUSTER_DATA_DIR_LOCKED, MUSTER_DATA_DIR_FOREIGN, MUSTER_DATA_DIR_UNUSABLE, MUSTER_DISK_FAILED,
   *   MUSTER_DATA_DAMAGED or MUSTER_DATA_FORMAT_NEWER; each message is one sentence for the user.
   */
  static async open(directory: string, options: DatabaseOptions = {}): Promise<Database> {
    const { log = SILENT, segmentBytes = SEGMENT_BYTES, writeBufferBytes, progress } = options
    const hold = new WriteHold()
    const partsAt = (folder: string): StorageParts => {
      return {
        files: systemFiles(directory, folder, { writeBufferBytes, hold }),
        mayRetry: async () => hold.isAllowed && wait(RETRY_MS, true),
        segmentBytes,
        log,
        salt: () => randomInt(2 ** 32),
        pause: nextPass,
      }
    }
    const makeStore = async (folder: string, old: OldDatabase | undefined): Promise<void> => {
      const storage = new Storage(partsAt(folder), NO_LOG)
      try {
        await storage.load()
        if (old === undefined) return
        log.info(
          { format: old.version },
          'migrating the data to a new format: older releases will refuse them afterwards',
        )
        await (await import('./formats/migration.ts')).migrate(old, storage, progress)
      } finally {
        await storage.close()
      }
    }
    const lock = await lockDirectory(directory, makeStore)
    try {
      const parts = partsAt(STORE_FOLDER)
      const { dev: device } = await stat(directory).catch((error: unknown) =>
        Promise.reject(openFailed(directory, error)),
      )
      return new Database(parts, await recoverLog(parts.files), { directory, device, hold }, lock)
    } catch (error) {
      await lock.close()
      throw error
    }
  }

  override write(write: LogWrite, sync: boolean): Promise<void> {
    this.#spread.logged(bytesOfEntries(write.entries ?? []))
    return super.write(write, sync)
  }

  override checkpoint(checkpoint: Checkpoint): Promise<boolean> {
    return this.#spread.over(() => super.checkpoint(checkpoint))
  }

  /** Bytes of all its files, and of those of the checkpoint, with the deleted keys that LevelDB still keeps. */
  async sizes(): Promise<{ readonly fileBytes: number; readonly checkpointBytes: number }> {
    const folder = join(this.#home.directory, STORE_FOLDER)
    const checkpoint = join(folder, folderOf(this.metadata.generation ?? 0))
    const [fileBytes, checkpointBytes] = await Promise.all([sizeOf(folder), sizeOf(checkpoint)])
    return { fileBytes, checkpointBytes }
  }

  /**
   * Makes and locks the directory again after files were deleted. `Driver.repair` fills it.
   *
   * @throws Error that says why nothing may be written there.
   */
  async takeBack(): Promise<void> {
    const { directory, device } = this.#home
    // What is written below a mount point disappears when the volume comes back, with older data.
    if ((await deviceOf(directory)) !== device) throw new Error('its file system is no longer mounted')
    const found = await recoverLog(systemFiles(directory, STORE_FOLDER)).catch((error: unknown) => {
      if (!isDamage(error)) throw error
    })
    if (found !== undefined && diskOf(found.facts) !== diskOf(this.metadata)) throw new Error('it holds other data now')
    await mkdir(join(directory, STORE_FOLDER), { recursive: true, mode: 0o700 })
    await this.#lock.close()
    this.#lock = await lockDirectory(directory, () => Promise.reject(new Error('it is still being deleted')))
    await Promise.all([syncFolder(directory), syncFolder(dirname(join(directory, STORE_FOLDER)))])
  }

  override async close(): Promise<void> {
    try {
      await super.close()
    } finally {
      await this.#lock.close()
    }
  }
}

function diskOf({ identity, roster }: LogMetadata): string | undefined {
  return identity && roster?.disks[identity.memberId]
}

async function deviceOf(path: string): Promise<number> {
  return (await stat(existingPartOf(path))).dev
}
