/**
 * An in-memory implementation of `Files` that provides only the minimum guarantees of that interface.
 *
 * Simulates power cuts. Any subset of the sectors of an append in progress may survive. A database batch survives completely or not at all.
 * Removed files may reappear, and the sync mark may lag. The caller decides when a sync completes.
 */
import { ANY_KEY_MAY_BE_LOST, dataDamaged } from '../../src/disk/errors.ts'
import type { AppendFile, CheckpointDb, Files } from '../../src/disk/files.ts'
import { Storage } from '../../src/disk/storage.ts'
import type { DiskSpace } from '../../src/disk/usage.ts'
import { NO_LOG, recoverLog } from '../../src/disk/wal/recover.ts'
import { RowBlock } from '../../src/store/saving/row-block.ts'

const SECTOR_BYTES = 512
const DONE = Promise.resolve()

type Rows = Map<string, Buffer>

export interface Chance {
  /** A whole number from 0 up to, but not including, `bound`. */
  below(bound: number): number
}

/** What one process sees of the disk. */
export interface Access {
  /** Calls `land` when the bytes are on the platter, and resolves after that. Default: at once. */
  readonly sync?: (land: () => void, path: string) => Promise<void>
  /** True once the process has ended. Nothing that it asks for is done then, or answered. */
  readonly isOver?: () => boolean
  /** Hears of what was appended, when it is on the platter. */
  readonly appended?: (path: string, bytes: Buffer, position: number) => void
  /** Stands for the compaction of a table. Default: it ends at once. */
  readonly compact?: () => Promise<void>
  readonly pause?: () => Promise<void>
  readonly segmentBytes?: number
  readonly warn?: (fields: object, message: string) => void
}

export class MemoryFiles {
  /** By path. A test may change them. */
  readonly files = new Map<string, Buffer>()
  /** By folder, then by key as latin1. A test may change them. */
  readonly tables = new Map<string, Rows>()
  /** Undefined: there is none. */
  mark: number | undefined
  /** What it tells. It takes any write all the same. */
  room: DiskSpace | undefined
  #syncedMark = 0
  #salts = 0
  /** What a power cut does to each write that is under way. */
  readonly #underWay = new Set<(random: Chance) => void>()
  /** Brings back what was removed since the last sync. */
  #removed: (() => void)[] = []

  /** A storage on these files. `load` comes next. */
  async open(access: Access = {}): Promise<Storage> {
    const { pause = () => DONE, segmentBytes = 64 * 1024, warn = () => {} } = access
    const files = this.port(access)
    const isNew = this.mark === undefined && this.files.size === 0
    const salt = (): number => Math.imul(++this.#salts, 0x9e3779b1) >>> 0
    return new Storage({ files, pause, segmentBytes, salt, log: { warn } }, isNew ? NO_LOG : await recoverLog(files))
  }

  /** The power fails. Its user sees to it that no write lands afterwards. @returns how many were under way. */
  powerCut(random: Chance): number {
    const count = this.#underWay.size
    for (const tear of this.#underWay) tear(random)
    this.#underWay.clear()
    for (const bringBack of this.#removed) if (random.below(2) === 0) bringBack()
    this.#removed = []
    if (this.mark !== undefined && random.below(2) === 0) this.mark = this.#syncedMark
    return count
  }

  /** Becomes what `other` has on its platter. */
  copyFrom(other: MemoryFiles): this {
    this.files.clear()
    this.tables.clear()
    for (const [path, bytes] of other.files) this.files.set(path, Buffer.from(bytes))
    for (const [folder, rows] of other.tables) this.tables.set(folder, new Map(rows))
    this.mark = other.mark
    this.#syncedMark = other.#syncedMark
    return this
  }

  port(access: Access = {}): Files {
    const alive =
      <Parts extends unknown[], Result>(act: (...parts: Parts) => Result) =>
      async (...parts: Parts): Promise<Result> =>
        access.isOver?.() ? new Promise<never>(() => {}) : act(...parts)
    const damaged: Files['damageError'] = (damage) => dataDamaged('memory', damage)
    const found = <T>(file: string, content: T | undefined): T => {
      if (content === undefined) throw damaged({ file, what: 'it is missing', missing: ANY_KEY_MAY_BE_LOST })
      return content
    }
    const change = (act: () => void) => (access.isOver?.() ? undefined : act())
    return {
      damageError: damaged,
      list: alive((folder) => this.#list(folder)),
      read: alive((path) => Buffer.from(found(path, this.files.get(path)))),
      readRanges: alive((path, ranges) => {
        const bytes = found(path, this.files.get(path))
        return ranges.map(({ from, length }) => Buffer.from(bytes.subarray(from, from + length)))
      }),
      openToAppend: alive((path, length) => this.#openToAppend(path, length, access)),
      remove: alive((path) => this.#remove(path)),
      readSyncMark: alive(() => this.mark),
      openSyncMark: alive(() => {
        this.mark ??= 0
        return {
          record: (count) => change(() => this.#note(count)),
          sync: () => change(() => this.syncMark()),
          close: () => DONE,
        }
      }),
      readDb: alive((folder, take) => {
        const rows = [...found(folder, this.tables.get(folder))]
        const block = RowBlock.of(rows.map(([key, value]) => ({ type: 'put', key: Buffer.from(key, 'latin1'), value })))
        take(block, 0, block.count)
        return undefined
      }),
      removeObsoleteDbFiles: () => DONE,
      diskSpace: async () => this.room,
      openDb: alive((folder, original) => {
        this.tables.set(folder, new Map(original === undefined ? [] : found(original, this.tables.get(original))))
        return this.#table(folder, found(folder, this.tables.get(folder)), access)
      }),
    }
  }

  #note(count: number): void {
    if (this.mark !== undefined) this.mark = count
  }

  /** As the system does by itself after a while. */
  syncMark(): void {
    this.#syncedMark = this.mark ?? 0
  }

  #list(folder: string): string[] {
    if (folder === '') return [...this.tables.keys()]
    return [...this.files.keys()].filter((path) => path.startsWith(folder)).map((path) => path.slice(folder.length + 1))
  }

  #remove(path: string): void {
    const bytes = this.files.get(path)
    const rows = this.tables.get(path)
    this.files.delete(path)
    this.tables.delete(path)
    this.#removed.push(() => {
      if (bytes !== undefined && !this.files.has(path)) this.files.set(path, bytes)
      if (rows !== undefined && !this.tables.has(path)) this.tables.set(path, rows)
    })
  }

  #openToAppend(path: string, length: number, access: Access): AppendFile {
    this.files.set(path, Buffer.from(this.files.get(path)?.subarray(0, length) ?? []))
    this.#removed = []
    let end = length
    const put = (bytes: Buffer, position: number): void => {
      const before = this.files.get(path)
      if (before !== undefined) this.files.set(path, grown(before, position, bytes))
    }
    return {
      append: (given) => {
        const bytes = Buffer.from(given)
        const position = end
        const land = (): void => {
          end += bytes.length
          put(bytes, position)
          access.appended?.(path, bytes, position)
        }
        return this.#sync(path, access, land, (random) => put(torn(bytes, position, random), position))
      },
      close: () => DONE,
    }
  }

  #table(folder: string, rows: Rows, access: Access): CheckpointDb {
    let batch: (readonly [string, Buffer | undefined])[] = []
    return {
      needsReopen: false,
      get: async (key) => rows.get(key.toString('latin1')),
      put: (key, value) => void batch.push([key.toString('latin1'), Buffer.from(value)]),
      del: (key) => void batch.push([key.toString('latin1'), undefined]),
      write: () => {
        const written = batch
        batch = []
        const land = (): void => {
          for (const [key, value] of written) value === undefined ? rows.delete(key) : rows.set(key, value)
        }
        return this.#sync(folder, access, land, (random) => random.below(2) === 0 && land())
      },
      compact: access.compact ?? (() => DONE),
      pinFiles: () => () => DONE,
      close: () => DONE,
    }
  }

  #sync(path: string, { sync, isOver }: Access, land: () => void, tear: (random: Chance) => void): Promise<void> {
    if (isOver?.()) return new Promise(() => {})
    if (sync === undefined) return Promise.resolve(land())
    this.#underWay.add(tear)
    return sync(() => this.#underWay.delete(tear) && land(), path)
  }
}

/** `before` with `bytes` at `position`. It has room to spare, or a long file would be copied for each append. */
function grown(before: Buffer, position: number, bytes: Buffer): Buffer {
  const length = position + bytes.length
  const isOwn = ROOMY.has(before.buffer) && before.length === position && length <= before.buffer.byteLength
  const after = Buffer.from(isOwn ? before.buffer : new ArrayBuffer(2 * length), 0, length)
  if (!isOwn) before.copy(after, 0, 0, position)
  ROOMY.add(after.buffer)
  after.set(bytes, position)
  return after
}

const ROOMY = new WeakSet<ArrayBufferLike>()

/** Nothing, everything, or some sectors in any order, with zeros between them. */
function torn(bytes: Buffer, position: number, random: Chance): Buffer {
  const way = random.below(4)
  if (way < 2) return way === 0 ? Buffer.alloc(0) : bytes
  const left = Buffer.from(bytes.subarray(0, way === 2 ? bytes.length : random.below(bytes.length + 1)))
  for (let at = -(position % SECTOR_BYTES); at < left.length; at += SECTOR_BYTES) {
    if (random.below(2) === 0) left.fill(0, Math.max(at, 0), Math.min(at + SECTOR_BYTES, left.length))
  }
  return left
}
