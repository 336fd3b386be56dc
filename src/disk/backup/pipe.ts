/**
 * A snapshot on its way into a pipe, a device or standard output: places where no file can be renamed into place.
 *
 * Owns: that the reader gets the last bytes only after all were checked as a restore checks them. So
 * what a failed save leaves downstream never passes for a snapshot. Leaves to others: which places these are (`streams.ts`), files (`save.ts`).
 */

import { fstatSync, fsyncSync, writeFileSync } from 'node:fs'
import { open } from 'node:fs/promises'
import process from 'node:process'
import { refusePlugNPlay } from '../../platform/plug-n-play.ts'
import { type Contents, rebuildContents } from './contents.ts'
import { isStandardOutput } from './streams.ts'

const STDOUT_FD = 1

/** Where the bytes go. */
export interface Outlet {
  write(piece: Buffer): Promise<void>
  /** Syncs what was written, where that is possible. */
  finish(): Promise<void>
  close(): Promise<void>
}

/** Opens a place of which `isStream` holds. For a named pipe that waits until it has a reader. */
export async function openOutlet(place: string): Promise<Outlet> {
  if (isStandardOutput(place)) return standardOutput()
  refusePlugNPlay()
  const out = await open(place, 'w', 0o600)
  return {
    write: (piece) => out.writeFile(piece),
    finish: async () => {
      const found = await out.stat()
      if (found.isFile() || found.isBlockDevice()) await out.sync()
    },
    close: () => out.close(),
  }
}

function standardOutput(): Outlet {
  const found = fstatSync(STDOUT_FD)
  const isPiped = found.isFIFO() || found.isSocket()
  return {
    write: async (piece) => {
      // To a file, process.stdout overlooks a write that a full disk cut short.
      if (!isPiped) return writeFileSync(STDOUT_FD, piece)
      await new Promise<void>((done, failed) =>
        process.stdout.write(piece, (error) => (error ? failed(error) : done())),
      )
    },
    finish: async () => {
      if (found.isFile() || found.isBlockDevice()) fsyncSync(STDOUT_FD)
    },
    close: async () => {},
  }
}

export interface Delivery {
  readonly outlet: Outlet
  readonly bytes: AsyncIterable<Buffer>
  /** Told how many bytes came. */
  readonly onBytes: (more: number) => void
}

/** Passes the bytes on, as fast as the outlet takes them. @throws BackupError; what `bytes` throws; what the outlet throws. */
export async function deliver({ outlet, bytes, onBytes }: Delivery): Promise<Contents> {
  let held: Buffer | undefined
  async function* passed(): AsyncGenerator<Buffer, void, void> {
    for await (const piece of bytes) {
      if (piece.length === 0) continue
      if (held !== undefined) await outlet.write(held)
      held = piece
      onBytes(piece.length)
      yield piece
    }
  }
  const contents = await rebuildContents('what the member sent', passed())
  if (held !== undefined) await outlet.write(held)
  await outlet.finish()
  return contents
}
