/**
 * How many records the log has, noted in a small file of its own.
 *
 * Owns: the file `SYNCED`. A log that was cut between two records, an old copy of one, or one whose last segment is gone looks sound; it
 * ends before this mark then. The mark is written after the record that it counts, so an old one only ever says too little. Leaves to others:
 * comparing the two (`recover.ts`).
 *
 * The file has two places, each in a sector of its own: count (f64) and CRC-32 (u32), big-endian. They are written in turn, so that one that
 * was torn or has changed leaves the other.
 */
import { close, fdatasync, open as openFile, write, writeSync } from 'node:fs'
import { readFile, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { syncFolder } from '../../platform/sync-folder.ts'
import { CRC32, crc } from '../crc.ts'
import type { Mark } from '../files.ts'

export const MARK_FILE = 'SYNCED'
const SECTOR_BYTES = 512
const COUNT_BYTES = 8
const PLACE_BYTES = COUNT_BYTES + 4
/**
 * After a sync that took no longer, the mark is written on this thread. That takes a few microseconds, a tenth of what another thread costs,
 * and is done before anything is acknowledged. A slower disk might hold up the loop, so another thread deals with it.
 */
const QUICK_SYNC_MS_MAX = 2

/** What the file says. */
export interface Noted {
  readonly count: number
  /** Which of the two places says so: 0 or 1. */
  readonly place: number
}

/** Reads the mark in `folder`. Undefined: there is none, or it says nothing any more. */
export async function readMark(folder: string): Promise<Noted | undefined> {
  const bytes = await readFile(join(folder, MARK_FILE)).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return Buffer.alloc(0)
    throw error
  })
  const first = countAt(bytes, 0)
  const second = countAt(bytes, SECTOR_BYTES)
  if (first === undefined && second === undefined) return undefined
  return (first ?? -1) > (second ?? -1) ? { count: first as number, place: 0 } : { count: second as number, place: 1 }
}

function countAt(bytes: Buffer, at: number): number | undefined {
  if (bytes.length < at + PLACE_BYTES) return undefined
  const isSound = bytes.readInt32BE(at + COUNT_BYTES) === crc(CRC32, bytes, at, at + COUNT_BYTES, 0)
  return isSound ? bytes.readDoubleBE(at) : undefined
}

function putCount(bytes: Buffer, at: number, count: number): void {
  bytes.writeDoubleBE(count, at)
  bytes.writeInt32BE(crc(CRC32, bytes, at, at + COUNT_BYTES, 0), at + COUNT_BYTES)
}

/** The mark of an open log. */
export class SyncMark implements Mark {
  readonly #file: number
  readonly #bytes = Buffer.alloc(PLACE_BYTES)
  /** What is noted, or being noted, and where. */
  #noted: Noted
  #latest: number
  #isWriting = false
  #syncing: Promise<unknown> = Promise.resolve()
  #writing: Promise<void> = Promise.resolve()

  private constructor(file: number, noted: Noted) {
    this.#file = file
    this.#noted = noted
    this.#latest = noted.count
  }

  /** Goes on behind what is noted in `folder`; where nothing is, a file is made that survives a power cut from here on. */
  static async open(folder: string): Promise<SyncMark> {
    const noted = await readMark(folder)
    const path = join(folder, MARK_FILE)
    if (noted === undefined) {
      const bytes = Buffer.alloc(2 * SECTOR_BYTES)
      putCount(bytes, 0, 0)
      await writeFile(`${path}.new`, bytes, { mode: 0o600, flush: true })
      await rename(`${path}.new`, path)
      await syncFolder(folder)
    }
    return new SyncMark(await promisify(openFile)(path, 'r+'), noted ?? { count: 0, place: 0 })
  }

  note(count: number, syncMs: number): void {
    this.#latest = count
    if (this.#isWriting) return
    if (syncMs <= QUICK_SYNC_MS_MAX) this.#writeHere()
    else this.#writeElsewhere()
  }

  sync(): void {
    const sync = (): Promise<unknown> => new Promise((done) => fdatasync(this.#file, done))
    this.#syncing = this.#syncing.then(() => this.#written()).then(sync)
  }

  /** Resolves when the last count is noted and the file is closed. */
  async close(): Promise<void> {
    await this.#written()
    await this.#syncing
    await promisify(close)(this.#file)
  }

  /** Resolves when the count of this moment is in the file. It goes with the write that is under way, or with the next. */
  async #written(): Promise<void> {
    await this.#writing
    await this.#writing
  }

  #writeHere(): void {
    try {
      writeSync(this.#file, this.#bytes, 0, PLACE_BYTES, this.#advance())
    } catch {
      // A mark that cannot be written says too little, which is safe. The disk will refuse the next record too, and that counts.
    }
  }

  #writeElsewhere(): void {
    this.#isWriting = true
    this.#writing = new Promise((done) => {
      write(this.#file, this.#bytes, 0, PLACE_BYTES, this.#advance(), () => {
        this.#isWriting = false
        if (this.#latest !== this.#noted.count) this.#writeElsewhere()
        done()
      })
    })
  }

  /** Prepares the bytes for the latest count, and returns their position in the file. */
  #advance(): number {
    this.#noted = { count: this.#latest, place: 1 - this.#noted.place }
    putCount(this.#bytes, 0, this.#noted.count)
    return this.#noted.place * SECTOR_BYTES
  }
}
