/**
 * The database of etcd 3's own API: `member/snap/db`, a bbolt file.
 *
 * Owns: finding out whether it holds keys, for muster would leave them behind, and how much of the log it has applied.
 *
 * A page is a head of 16 bytes (number, flags, count) and its elements of 16 bytes. Those of a leaf are flags, position, size of key and
 * size of value; those of a branch end with the number of a page. The first two pages name the root of all buckets, the later one counts.
 */
import { type FileHandle, open } from 'node:fs/promises'
import { Message } from './protobuf.ts'

const MAGIC = 0xed0cdaed
const HEAD_BYTES = 16
const ELEMENT_BYTES = 16
/** Where a head's fields are. */
const FLAGS_AT = 8
const COUNT_AT = 10
const OVERFLOW_AT = 12
const BRANCH = 1
/** A deeper tree is a damaged one that leads in a circle. */
const DEPTH_MAX = 32
/** The bucket `key` is a history. Its keys are revisions, and that of a deletion has one byte more. */
const REVISION_BYTES = 17
/** A history with more deleted keys is not read to its beginning, and counts as one that holds keys. */
const DELETED_KEYS_MAX = 100_000

export interface Backend {
  /** Keys that were deleted again do not count. */
  readonly hasKeys: boolean
  /** What the log did up to this index is in the database. */
  readonly appliedIndex: number
}

/** Undefined where there is no such file, as with etcd 2. @throws Error for one that is no database. */
export async function readBackend(path: string): Promise<Backend | undefined> {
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

/** From the newest revision backwards, so a database that is in use says yes within its first pages. */
async function hasKeys(bolt: Bolt): Promise<boolean> {
  const deleted = new Set<string>()
  for await (const { key: revision, value } of bolt.bucket('key')) {
    const key = Buffer.from(new Message(value).bytes(1)).toString('latin1')
    if (revision.length > REVISION_BYTES) deleted.add(key)
    if (!deleted.has(key) || deleted.size > DELETED_KEYS_MAX) return true
  }
  return false
}

interface Pair {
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
    const pageBytes = first.readUInt32LE(HEAD_BYTES + 8)
    const second = await readAt(file, pageBytes, 4096)
    const [newest] = [first, second]
      .filter((page) => page.length >= 80 && page.readUInt32LE(HEAD_BYTES) === MAGIC)
      .sort((a, b) => Number(b.readBigUInt64LE(HEAD_BYTES + 48) - a.readBigUInt64LE(HEAD_BYTES + 48)))
    if (newest === undefined) throw new Error('it is no database of etcd 3')
    return new Bolt(file, (await file.stat()).size, pageBytes, Number(newest.readBigUInt64LE(HEAD_BYTES + 16)))
  }

  /** What a bucket holds, last key first. */
  async *bucket(name: string): AsyncGenerator<Pair, void, void> {
    for await (const { key, value } of this.#below(await this.#page(this.#root), 0)) {
      if (key.toString() !== name) continue
      // A small bucket stands where it is named: its page follows the root's number, which is 0, and a counter.
      const root = Number(value.readBigUInt64LE())
      yield* this.#below(root === 0 ? value.subarray(16) : await this.#page(root), 0)
    }
  }

  async *#below(page: Buffer, depth: number): AsyncGenerator<Pair, void, void> {
    if (depth > DEPTH_MAX) throw new Error('its pages form a cycle')
    for (let at = page.readUInt16LE(COUNT_AT) - 1; at >= 0; at -= 1) {
      const element = HEAD_BYTES + at * ELEMENT_BYTES
      if (page.readUInt16LE(FLAGS_AT) === BRANCH) {
        yield* this.#below(await this.#page(Number(page.readBigUInt64LE(element + 8))), depth + 1)
      } else {
        const from = element + page.readUInt32LE(element + 4)
        const to = from + page.readUInt32LE(element + 8)
        yield { key: page.subarray(from, to), value: page.subarray(to, to + page.readUInt32LE(element + 12)) }
      }
    }
  }

  /** A page, with those that it runs over into. */
  async #page(id: number): Promise<Buffer> {
    const position = id * this.#pageBytes
    const head = await readAt(this.#file, position, HEAD_BYTES)
    const bytes = (head.readUInt32LE(OVERFLOW_AT) + 1) * this.#pageBytes
    if (position + bytes > this.#fileBytes) throw new Error('a page reaches beyond its end')
    return readAt(this.#file, position, bytes)
  }
}

async function readAt(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, position)
  return buffer.subarray(0, bytesRead)
}
