/**
 * Reads etcd's v3 database, the bbolt file `member/snap/db`, to find out whether it holds keys that muster would leave behind, and how much
 * of the log it has applied.
 *
 * A page has a 16-byte header (number, flags, count) and 16-byte elements. A leaf element is flags, position, key size and value size. A
 * branch element ends with a page number. The first two pages are meta pages that point to the root bucket, and the newer one is valid.
 */
import { type FileHandle, open } from 'node:fs/promises'
import { ProtoMessage } from './protobuf.ts'

const MAGIC = 0xed0cdaed
const HEADER_BYTES = 16
const ELEMENT_BYTES = 16
/** Field offsets in a page header. */
const FLAGS_AT = 8
const COUNT_AT = 10
const OVERFLOW_AT = 12
const BRANCH = 1
/** A deeper tree must be damaged and contain a cycle. */
const DEPTH_MAX = 32
/** The bucket `key` holds the MVCC history. Its keys are revisions, and a deletion's key is one byte longer. */
const REVISION_BYTES = 17
/** If the history has more deleted keys than this, the scan stops and assumes that there are live keys. */
const DELETED_KEYS_MAX = 100_000

export interface EtcdBackend {
  /** Deleted keys do not count. */
  readonly hasKeys: boolean
  /** The database has applied the log up to this index. */
  readonly appliedIndex: number
}

/** Returns undefined if the file does not exist, as with etcd 2. @throws Error if it is not a valid database. */
export async function readBackend(path: string): Promise<EtcdBackend | undefined> {
  let file: FileHandle
  try {
    file = await open(path)
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return undefined
    throw error
  }
  try {
    const bolt = await Bolt.of(file)
    let appliedIndex = 0
    for await (const { key, value } of bolt.bucket('meta')) {
      if (key.toString() === 'consistent_index') appliedIndex = Number(value.readBigUInt64BE())
    }
    return { hasKeys: await hasKeys(bolt), appliedIndex }
  } finally {
    await file.close()
  }
}

/** Scans from the newest revision backwards, so that a database in use is recognized within its first pages. */
async function hasKeys(bolt: Bolt): Promise<boolean> {
  const deleted = new Set<string>()
  for await (const { key: revision, value } of bolt.bucket('key')) {
    const key = Buffer.from(new ProtoMessage(value).bytes(1)).toString('latin1')
    if (revision.length > REVISION_BYTES) deleted.add(key)
    if (!deleted.has(key) || deleted.size > DELETED_KEYS_MAX) return true
  }
  return false
}

interface BoltPair {
  readonly key: Buffer
  readonly value: Buffer
}

class Bolt {
  readonly #file: FileHandle
  readonly #fileBytes: number
  readonly #pageBytes: number
  readonly #root: number

  private constructor(file: FileHandle, fileBytes: number, pageBytes: number, root: number) {
    this.#file = file
    this.#fileBytes = fileBytes
    this.#pageBytes = pageBytes
    this.#root = root
  }

  static async of(file: FileHandle): Promise<Bolt> {
    const first = await readAt(file, 0, 4096)
    const pageBytes = first.readUInt32LE(HEADER_BYTES + 8)
    const second = await readAt(file, pageBytes, 4096)
    const [newest] = [first, second]
      .filter((page) => page.length >= 80 && page.readUInt32LE(HEADER_BYTES) === MAGIC)
      .sort((a, b) => Number(b.readBigUInt64LE(HEADER_BYTES + 48) - a.readBigUInt64LE(HEADER_BYTES + 48)))
    if (newest === undefined) throw new Error('it is no database of etcd 3')
    return new Bolt(file, (await file.stat()).size, pageBytes, Number(newest.readBigUInt64LE(HEADER_BYTES + 16)))
  }

  /** Yields a bucket's pairs in descending key order. */
  async *bucket(name: string): AsyncGenerator<BoltPair, void, void> {
    for await (const { key, value } of this.#walk(await this.#page(this.#root), 0)) {
      if (key.toString() !== name) continue
      // A small bucket is stored inline: its page follows the root page number, which is 0, and a sequence counter.
      const root = Number(value.readBigUInt64LE())
      yield* this.#walk(root === 0 ? value.subarray(16) : await this.#page(root), 0)
    }
  }

  async *#walk(page: Buffer, depth: number): AsyncGenerator<BoltPair, void, void> {
    if (depth > DEPTH_MAX) throw new Error('its pages form a cycle')
    for (let at = page.readUInt16LE(COUNT_AT) - 1; at >= 0; at -= 1) {
      const element = HEADER_BYTES + at * ELEMENT_BYTES
      if (page.readUInt16LE(FLAGS_AT) === BRANCH) {
        yield* this.#walk(await this.#page(Number(page.readBigUInt64LE(element + 8))), depth + 1)
      } else {
        const from = element + page.readUInt32LE(element + 4)
        const to = from + page.readUInt32LE(element + 8)
        yield { key: page.subarray(from, to), value: page.subarray(to, to + page.readUInt32LE(element + 12)) }
      }
    }
  }

  /** Reads a page with its overflow pages. */
  async #page(id: number): Promise<Buffer> {
    const position = id * this.#pageBytes
    const header = await readAt(this.#file, position, HEADER_BYTES)
    const bytes = (header.readUInt32LE(OVERFLOW_AT) + 1) * this.#pageBytes
    if (position + bytes > this.#fileBytes) throw new Error('a page extends past the end of the file')
    return readAt(this.#file, position, bytes)
  }
}

async function readAt(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, position)
  return buffer.subarray(0, bytesRead)
}
