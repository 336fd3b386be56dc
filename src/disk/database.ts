/**
 * Sets up the storage on a real data directory, paces its checkpoints, measures its size, and recreates the directory if it is deleted.
 *
 * Locking is in `data-directory.ts`, and the storage logic is in `storage.ts`.
 */

import { randomInt } from 'node:crypto'
import { mkdir, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { setImmediate as nextEventLoopTurn, setTimeout as wait } from 'node:timers/promises'
import type { Log } from '../platform/logger.ts'
import { syncFolder } from '../platform/sync-folder.ts'
import type { Checkpoint, LogMetadata, LogWrite } from '../replica/disk.ts'
import { generationFolder } from './checkpoint/header.ts'
import { CheckpointPacer } from './checkpoint/pacer.ts'
import type { ReadCheckpointOptions } from './checkpoint/read.ts'
import { lockDirectory, STORE_FOLDER } from './data-directory.ts'
import { isDamage, openFailed } from './errors.ts'
import type { LegacyDatabase } from './formats/migration.ts'
import type { LevelDb } from './leveldb/checkpoint-db.ts'
import { Storage, type StorageParts } from './storage.ts'
import { systemFiles } from './system-files.ts'
import { nearestExistingPath, sizeOf } from './usage.ts'
import { bytesOfEntries } from './wal/entries.ts'
import { NO_LOG, type RecoveredLog, recoverLog } from './wal/recover.ts'
import { WriteHold } from './write-hold.ts'

/** With smaller segments, writes often wait for a new file. With larger segments, the log retains more obsolete data. */
export const SEGMENT_BYTES = 4 * 1024 * 1024

/** The delay between repair attempts. */
const RETRY_MS = 2000

export interface DatabaseOptions {
  readonly log?: Pick<Log, 'info' | 'warn'>
  /** Default `SEGMENT_BYTES`. */
  readonly segmentBytes?: number
  /** Default `WRITE_BUFFER_BYTES`. */
  readonly writeBufferBytes?: number
  /** Receives the progress of a migration. */
  readonly progress?: ReadCheckpointOptions['progress']
}

const SILENT_LOG = { info() {}, warn() {} }

interface DirectoryInfo {
  readonly directory: string
  /** The device id of the directory's file system. */
  readonly device: number
  readonly writeHold: WriteHold
}

export class Database extends Storage {
  readonly writeHold: WriteHold
  readonly #directoryInfo: DirectoryInfo
  readonly #pacer = new CheckpointPacer()
  #lock: LevelDb

  private constructor(parts: StorageParts, recovered: RecoveredLog, directoryInfo: DirectoryInfo, lock: LevelDb) {
    const pause = (): Promise<void> => this.#pacer.pause()
    super({ ...parts, pause }, recovered)
    this.writeHold = directoryInfo.writeHold
    this.#directoryInfo = directoryInfo
    this.#lock = lock
  }

  /**
   * Opens `directory`, and creates it (accessible to this user only) if it does not exist. Data in an older format are migrated. Call
   * `load` next.
   *
   * @throws StoreError MUSTER_DATA_DIR_LOCKED, MUSTER_DATA_DIR_FOREIGN, MUSTER_DATA_DIR_UNUSABLE, MUSTER_DISK_FAILED, MUSTER_DATA_DAMAGED
   * or MUSTER_DATA_FORMAT_NEWER; each message is one sentence for the user.
   */
  static async open(directory: string, options: DatabaseOptions = {}): Promise<Database> {
    const { log = SILENT_LOG, segmentBytes = SEGMENT_BYTES, writeBufferBytes, progress } = options
    const writeHold = new WriteHold()
    const partsAt = (folder: string): StorageParts => {
      return {
        files: systemFiles(directory, folder, { writeBufferBytes, writeHold }),
        mayRetry: async () => writeHold.isEnabled && wait(RETRY_MS, true),
        segmentBytes,
        log,
        salt: () => randomInt(2 ** 32),
        pause: nextEventLoopTurn,
      }
    }
    const createStorage = async (folder: string, old: LegacyDatabase | undefined): Promise<void> => {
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
    const lock = await lockDirectory(directory, createStorage)
    try {
      const parts = partsAt(STORE_FOLDER)
      const { dev: device } = await stat(directory).catch((error: unknown) =>
        Promise.reject(openFailed(directory, error)),
      )
      return new Database(parts, await recoverLog(parts.files), { directory, device, writeHold }, lock)
    } catch (error) {
      await lock.close()
      throw error
    }
  }

  override write(write: LogWrite, sync: boolean): Promise<void> {
    this.#pacer.recordLogWrite(bytesOfEntries(write.entries ?? []))
    return super.write(write, sync)
  }

  override checkpoint(checkpoint: Checkpoint): Promise<boolean> {
    return this.#pacer.run(() => super.checkpoint(checkpoint))
  }

  /** The size of all storage files, and of the checkpoint's files. Both include deleted keys that LevelDB has not compacted yet. */
  async sizes(): Promise<{ readonly fileBytes: number; readonly checkpointBytes: number }> {
    const folder = join(this.#directoryInfo.directory, STORE_FOLDER)
    const checkpoint = join(folder, generationFolder(this.metadata.generation ?? 0))
    const [fileBytes, checkpointBytes] = await Promise.all([sizeOf(folder), sizeOf(checkpoint)])
    return { fileBytes, checkpointBytes }
  }

  /**
   * Recreates and locks the directory after its files were deleted. `Driver.repair` then rewrites the data.
   *
   * @throws Error with the reason why the directory must not be written to.
   */
  async recreateDirectory(): Promise<void> {
    const { directory, device } = this.#directoryInfo
    // Data written below an unmounted mount point would be hidden by older data when the volume is mounted again.
    if ((await deviceOf(directory)) !== device) throw new Error('its file system is no longer mounted')
    const found = await recoverLog(systemFiles(directory, STORE_FOLDER)).catch((error: unknown) => {
      if (!isDamage(error)) throw error
    })
    if (found !== undefined && dataDirectoryIdOf(found.metadata) !== dataDirectoryIdOf(this.metadata))
      throw new Error('it holds other data now')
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

function dataDirectoryIdOf({ identity, roster: bindingTable }: LogMetadata): string | undefined {
  return identity && bindingTable?.disks[identity.memberId]
}

async function deviceOf(path: string): Promise<number> {
  return (await stat(nearestExistingPath(path))).dev
}
