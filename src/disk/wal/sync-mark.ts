/**
 * The sync mark: a small file, `SYNCED`, that records how many records the log has.
 *
 * A log looks intact if it was truncated between two records, is an old copy, or has lost its last segment. `recover.ts` detects these
 * cases because the log then ends before the mark. The mark is written after the record that it counts, so a stale mark is only ever too
 * low.
 *
 * The file has two slots, each in its own sector: count (f64) and CRC-32 (u32), big-endian. They are written alternately, so that one
 * survives if the other is torn or corrupted.
 */
import { close, fdatasync, open as openFile, write, writeSync } from 'node:fs'
import { readFile, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { syncFolder } from '../../platform/sync-folder.ts'
import { CRC32, crc } from '../crc.ts'
import type { SyncMarkFile } from '../files.ts'

export const SYNC_MARK_FILE = 'SYNCED'
const SECTOR_BYTES = 512
const COUNT_BYTES = 8
const SLOT_BYTES = COUNT_BYTES + 4
/**
 * If the log's sync took at most this long, the mark is written on the main thread, before anything is acknowledged. That takes a few
 * microseconds, a tenth of the cost of using the thread pool. A slower disk might block the event loop, so the thread pool is used instead.
 */
const QUICK_SYNC_MS_MAX = 2

/** The content of the file. */
export interface SyncMarkValue {
  readonly count: number
  /** The slot that holds the count: 0 or 1. */
  readonly slot: number
}

/** Reads the mark in `folder`. Returns undefined if it is missing or both slots are corrupt. */
export async function readSyncMark(folder: string): Promise<SyncMarkValue | undefined> {
  const bytes = await readFile(join(folder, SYNC_MARK_FILE)).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return Buffer.alloc(0)
    throw error
  })
  const first = countAt(bytes, 0)
  const second = countAt(bytes, SECTOR_BYTES)
  if (first === undefined && second === undefined) return undefined
  return (first ?? -1) > (second ?? -1) ? { count: first as number, slot: 0 } : { count: second as number, slot: 1 }
}

function countAt(bytes: Buffer, at: number): number | undefined {
  if (bytes.length < at + SLOT_BYTES) return undefined
  const isIntact = bytes.readInt32BE(at + COUNT_BYTES) === crc(CRC32, bytes, at, at + COUNT_BYTES, 0)
  return isIntact ? bytes.readDoubleBE(at) : undefined
}

function putCount(bytes: Buffer, at: number, count: number): void {
  bytes.writeDoubleBE(count, at)
  bytes.writeInt32BE(crc(CRC32, bytes, at, at + COUNT_BYTES, 0), at + COUNT_BYTES)
}

/** The mark of an open log. */
export class SyncMark implements SyncMarkFile {
  readonly #file: number
  readonly #bytes = Buffer.alloc(SLOT_BYTES)
  /** The count and slot that were written last, or are being written. */
  #current: SyncMarkValue
  #latest: number
  #isWriting = false
  #syncing: Promise<unknown> = Promise.resolve()
  #writing: Promise<void> = Promise.resolve()

  private constructor(file: number, mark: SyncMarkValue) {
    this.#file = file
    this.#current = mark
    this.#latest = mark.count
  }

  /** Opens the mark in `folder`. If there is no valid mark, a new file is created durably. */
  static async open(folder: string): Promise<SyncMark> {
    const mark = await readSyncMark(folder)
    const path = join(folder, SYNC_MARK_FILE)
    if (mark === undefined) {
      const bytes = Buffer.alloc(2 * SECTOR_BYTES)
      putCount(bytes, 0, 0)
      await writeFile(`${path}.new`, bytes, { mode: 0o600, flush: true })
      await rename(`${path}.new`, path)
      await syncFolder(folder)
    }
    return new SyncMark(await promisify(openFile)(path, 'r+'), mark ?? { count: 0, slot: 0 })
  }

  record(count: number, syncMs: number): void {
    this.#latest = count
    if (this.#isWriting) return
    if (syncMs <= QUICK_SYNC_MS_MAX) this.#writeSync()
    else this.#writeAsync()
  }

  sync(): void {
    const sync = (): Promise<unknown> => new Promise((done) => fdatasync(this.#file, done))
    this.#syncing = this.#syncing.then(() => this.#waitForWrite()).then(sync)
  }

  /** Resolves when the last count is written and the file is closed. */
  async close(): Promise<void> {
    await this.#waitForWrite()
    await this.#syncing
    await promisify(close)(this.#file)
  }

  /** Resolves when the current count is in the file. It is written either by the write in flight or by the next one. */
  async #waitForWrite(): Promise<void> {
    await this.#writing
    await this.#writing
  }

  #writeSync(): void {
    try {
      writeSync(this.#file, this.#bytes, 0, SLOT_BYTES, this.#advance())
    } catch {
      // A mark that cannot be written stays too low, which is safe. The next log record will fail too, and that failure is reported.
    }
  }

  #writeAsync(): void {
    this.#isWriting = true
    this.#writing = new Promise((done) => {
      write(this.#file, this.#bytes, 0, SLOT_BYTES, this.#advance(), () => {
        this.#isWriting = false
        if (this.#latest !== this.#current.count) this.#writeAsync()
        done()
      })
    })
  }

  /** Prepares the bytes for the latest count, and returns their position in the file. */
  #advance(): number {
    this.#current = { count: this.#latest, slot: 1 - this.#current.slot }
    putCount(this.#bytes, 0, this.#current.count)
    return this.#current.slot * SECTOR_BYTES
  }
}
