/**
 * Measures the size of a folder and the free space of its file system, for operators.
 *
 * The values are approximate. They are cached, and refreshed in the background when they are read.
 */

import { existsSync } from 'node:fs'
import { readdir, stat, statfs } from 'node:fs/promises'
import { dirname, join } from 'node:path'

/** How long a measurement is cached. */
const CACHE_MS = 5_000

/** The free and total space of a file system. */
export interface DiskSpace {
  /** The space that is available to this user. */
  readonly freeBytes: number
  readonly totalBytes: number
}

/** Returns undefined if the file system does not report its size. */
export async function readDiskSpace(path: string): Promise<DiskSpace | undefined> {
  try {
    const space = toDiskSpace(await statfs(path))
    return space.totalBytes > 0 ? space : undefined
  } catch {
    return undefined
  }
}

/** The path, or the nearest folder above it that exists. */
export function nearestExistingPath(path: string): string {
  return existsSync(path) || dirname(path) === path ? path : nearestExistingPath(dirname(path))
}

/** Blocks are counted in units of `frsize`. `bsize` is only the preferred I/O size, which is 256 times larger under Docker Desktop. */
export function toDiskSpace(counts: { bavail: number; blocks: number; bsize: number; frsize?: number }): DiskSpace {
  // Older releases of Node.js do not report `frsize`.
  const unit = counts.frsize || counts.bsize
  return { freeBytes: counts.bavail * unit, totalBytes: counts.blocks * unit }
}

export class DiskUsage {
  readonly #path: string
  #bytes: number | undefined
  #space: DiskSpace | undefined
  #refreshedAtMs = Number.NEGATIVE_INFINITY

  constructor(path: string) {
    this.#path = path
    this.#refresh()
  }

  /** The total size of the files at the last measurement, or undefined before the first. Starts a new measurement if that one is stale. */
  get bytes(): number | undefined {
    this.#refreshIfStale()
    return this.#bytes
  }

  /** The file system's space at the last measurement. */
  get space(): DiskSpace | undefined {
    this.#refreshIfStale()
    return this.#space
  }

  #refreshIfStale(): void {
    if (performance.now() - this.#refreshedAtMs >= CACHE_MS) this.#refresh()
  }

  #refresh(): void {
    this.#refreshedAtMs = performance.now()
    void readDiskSpace(this.#path).then((space) => {
      this.#space = space ?? this.#space
    })
    sizeOf(this.#path).then(
      (bytes) => {
        this.#bytes = bytes
      },
      // A failed measurement is not an error.
      () => undefined,
    )
  }
}

/** The total size of all files below a folder. */
export async function sizeOf(path: string): Promise<number> {
  const files = (await readdir(path, { recursive: true, withFileTypes: true })).filter((entry) => entry.isFile())
  return sizeOfFiles(files.map(({ parentPath, name }) => join(parentPath, name)))
}

/** A file that has been deleted counts as 0, and hard links to one file count once. */
export async function sizeOfFiles(paths: readonly string[]): Promise<number> {
  const found = await Promise.all(paths.map((path) => stat(path).catch(() => undefined)))
  const sizes = new Map(found.map((file) => [file !== undefined && file.nlink > 1 ? file.ino : file, file?.size ?? 0]))
  return [...sizes.values()].reduce((sum, size) => sum + size, 0)
}
