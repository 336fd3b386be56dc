/**
 * The storage of a real data directory.
 *
 * Owns: putting it together, and its sizes. Leaves to others: the directory and its lock (`data-directory.ts`), everything else
 * (`storage.ts`).
 */
import { randomInt } from 'node:crypto'
import { join } from 'node:path'
import { setImmediate as nextPass } from 'node:timers/promises'
import type { Log } from '../replica/ports.ts'
import type { ReadOptions } from './checkpoint/read.ts'
import { lockDirectory, STORE_FOLDER } from './data-directory.ts'
import type { OldDatabase } from './formats/migration.ts'
import type { LevelDb } from './leveldb/level-table.ts'
import { Storage, type StorageParts } from './storage.ts'
import { systemFiles } from './system-files.ts'
import { sizeOf } from './usage.ts'
import { NO_LOG, type RecoveredLog, recoverLog } from './wal/recover.ts'

/** Too small: writes often wait for a new file. Too large: the log keeps much that nobody needs. */
export const SEGMENT_BYTES = 4 * 1024 * 1024

export interface DatabaseOptions {
  readonly log?: Pick<Log, 'info' | 'warn'>
  /** Default `SEGMENT_BYTES`. */
  readonly segmentBytes?: number
  /** Hears how far a migration is. */
  readonly progress?: ReadOptions['progress']
}

const SILENT = { info() {}, warn() {} }

export class Database extends Storage {
  readonly #folder: string
  readonly #lock: LevelDb

  private constructor(parts: StorageParts, recovered: RecoveredLog, folder: string, lock: LevelDb) {
    super(parts, recovered)
    this.#folder = folder
    this.#lock = lock
  }

  /**
   * Opens `directory`, which is made (for this user only) when it does not exist. Data of an older format are migrated. `load` comes next.
   *
   * @throws StoreError MUSTER_DATA_DIR_LOCKED, MUSTER_DATA_DIR_FOREIGN, MUSTER_DATA_DIR_UNUSABLE, MUSTER_DISK_FAILED,
   *   MUSTER_DATA_DAMAGED or MUSTER_DATA_FORMAT_NEWER; each message is one sentence for the user.
   */
  static async open(directory: string, options: DatabaseOptions = {}): Promise<Database> {
    const { log = SILENT, segmentBytes = SEGMENT_BYTES, progress } = options
    const partsAt = (folder: string): StorageParts => {
      return {
        files: systemFiles(directory, folder),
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
      return new Database(parts, await recoverLog(parts.files), join(directory, STORE_FOLDER), lock)
    } catch (error) {
      await lock.close()
      throw error
    }
  }

  /** Bytes of all its files, with those of deleted keys that LevelDB still keeps. */
  storedBytes(): Promise<number> {
    return sizeOf(this.#folder)
  }

  override async close(): Promise<void> {
    try {
      await super.close()
    } finally {
      await this.#lock.close()
    }
  }
}
