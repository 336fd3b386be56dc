/**
 * The ring: a file of fixed size in which a batch is safe until LevelDB has it.
 *
 * Owns: making the file, and writing batches into its two halves in turn. Each takes one system call that goes past the page cache and
 * changes no size, so the file system has nothing of its own to sync. Leaves to others: the bytes (`sectors.ts`), whether a half may be used
 * again (`../database.ts`), reading it after a crash (`replay.ts`).
 */
import { constants, existsSync, write } from 'node:fs'
import { type FileHandle, open, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { Row } from '../../store/rows.ts'
import { syncFolder, writeSynced } from '../leveldb/repair.ts'
import { BLOCK_BYTES, SectorWriter } from './sectors.ts'

export const RING_FILE = 'RING'
/** Larger halves would make larger batches for LevelDB, and handing one over holds up the loop. */
const HALF_BYTES = 512 * 1024
export const RING_BYTES = 2 * HALF_BYTES
/** A larger batch goes straight to LevelDB, because writing it twice costs more than the ring saves. */
export const RING_BATCH_BYTES_MAX = 256 * 1024

export class RingFile {
  readonly #file: FileHandle
  readonly #memory: Uint8Array
  readonly #writer: SectorWriter
  #position = 0
  #halfEnd = HALF_BYTES

  private constructor(file: FileHandle, memory: Uint8Array) {
    this.#file = file
    this.#memory = memory
    this.#writer = new SectorWriter(memory)
  }

  /**
   * Opens the ring in `folder` to write it from its start, so LevelDB must have all that it holds. Makes it if it is missing.
   *
   * @returns undefined where the system cannot write directly, or has no room for the file. LevelDB then takes every batch itself.
   */
  static async open(folder: string): Promise<RingFile | undefined> {
    // Elsewhere O_DSYNC may leave the bytes in the disk's own cache.
    if (process.platform !== 'linux') return undefined
    const path = join(folder, RING_FILE)
    let file: FileHandle | undefined
    try {
      if (!existsSync(path)) await make(folder, path)
      file = await open(path, constants.O_RDWR | constants.O_DSYNC | constants.O_DIRECT)
      const memory = alignedMemory(RING_BATCH_BYTES_MAX)
      // Some file systems only say now that blocks or memory do not suit them.
      await file.read(memory, 0, BLOCK_BYTES, BLOCK_BYTES)
      return new RingFile(file, memory)
    } catch {
      await file?.close()
      return undefined
    }
  }

  /** Whether so many bytes fit into the present half. */
  hasRoomFor(bytes: number): boolean {
    return this.#position + bytes <= this.#halfEnd
  }

  /** Goes on at the start of the other half. */
  changeHalves(): void {
    this.#position = this.#halfEnd % RING_BYTES
    this.#halfEnd = this.#position + HALF_BYTES
  }

  /** Resolves when the batch survives a power cut. The caller has made sure that there is room, and that the last one is done. */
  write(rows: readonly Row[], count: number): Promise<void> {
    const position = this.#position
    const bytes = this.#writer.write(rows, count, position)
    this.#position += bytes
    return new Promise((resolve, reject) => {
      write(this.#file.fd, this.#memory, 0, bytes, position, (error, written) => {
        if (error === null && written === bytes) resolve()
        else reject(error ?? new Error(`the disk took ${written} of ${bytes} bytes`))
      })
    })
  }

  close(): Promise<void> {
    return this.#file.close()
  }
}

/** Writes the zeros out. Space that is only reserved would cost a change of the file system's own records at its first use. */
async function make(folder: string, path: string): Promise<void> {
  const fresh = `${path}.new`
  try {
    await writeSynced(fresh, Buffer.alloc(RING_BYTES))
    await rename(fresh, path)
  } finally {
    await rm(fresh, { force: true })
  }
  await syncFolder(folder)
}

/** Direct writes need memory that begins with a page. V8 takes whole pages for a buffer that could grow. */
function alignedMemory(bytes: number): Uint8Array {
  return new Uint8Array(new ArrayBuffer(bytes, { maxByteLength: bytes }), 0, bytes)
}
