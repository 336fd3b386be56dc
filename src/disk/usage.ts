/**
 * How large a folder is and how much room it has, for operators: not exact, and never waited for.
 *
 * Owns: asking the file system now and then, when somebody wants to know. Leaves to others: what is in the folder.
 */

import { existsSync } from 'node:fs'
import { readdir, stat, statfs } from 'node:fs/promises'
import { dirname, join } from 'node:path'

/** A size is told for so long before the folder is looked at again. Milliseconds. */
const FRESH_MS = 5_000

/** The file system that a folder is on. */
export interface Room {
  /** What this user may still write. */
  readonly freeBytes: number
  readonly allBytes: number
}

/** Undefined: the file system does not tell. */
export async function roomOf(path: string): Promise<Room | undefined> {
  try {
    const room = roomIn(await statfs(path))
    return room.allBytes > 0 ? room : undefined
  } catch {
    return undefined
  }
}

/** The path, or the nearest folder above it that exists. */
export function existingPartOf(path: string): string {
  return existsSync(path) || dirname(path) === path ? path : existingPartOf(dirname(path))
}

/** Blocks are counted in `frsize`. `bsize` is only what the system likes to write at once, and 256 times as much under Docker Desktop. */
export function roomIn(counts: { bavail: number; blocks: number; bsize: number; frsize?: number }): Room {
  // Older releases of Node.js do not tell it.
  const unit = counts.frsize || counts.bsize
  return { freeBytes: counts.bavail * unit, allBytes: counts.blocks * unit }
}

export class DiskUsage {
  readonly #path: string
  #bytes: number | undefined
  #room: Room | undefined
  #lookedAtMs = Number.NEGATIVE_INFINITY

  constructor(path: string) {
    this.#path = path
    this.#look()
  }

  /** Of all files, when it was last looked at; undefined: that has not been. Looks again where that is long ago. */
  get bytes(): number | undefined {
    this.#lookAgain()
    return this.#bytes
  }

  /** The same for the file system around them. */
  get room(): Room | undefined {
    this.#lookAgain()
    return this.#room
  }

  #lookAgain(): void {
    if (performance.now() - this.#lookedAtMs >= FRESH_MS) this.#look()
  }

  #look(): void {
    this.#lookedAtMs = performance.now()
    void roomOf(this.#path).then((room) => {
      this.#room = room ?? this.#room
    })
    sizeOf(this.#path).then(
      (bytes) => {
        this.#bytes = bytes
      },
      // Not being able to tell a size is nobody's failure.
      () => undefined,
    )
  }
}

/** Of all files below a folder. */
export async function sizeOf(path: string): Promise<number> {
  const files = (await readdir(path, { recursive: true, withFileTypes: true })).filter((entry) => entry.isFile())
  return sizeOfFiles(files.map(({ parentPath, name }) => join(parentPath, name)))
}

/** A file that is gone by now counts nothing, and one with two names counts once. */
export async function sizeOfFiles(paths: readonly string[]): Promise<number> {
  const found = await Promise.all(paths.map((path) => stat(path).catch(() => undefined)))
  const sizes = new Map(found.map((file) => [file !== undefined && file.nlink > 1 ? file.ino : file, file?.size ?? 0]))
  return [...sizes.values()].reduce((sum, size) => sum + size, 0)
}
