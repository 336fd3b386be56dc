/**
 * A snapshot as a file: the rows that members send each other, compressed, with a head that people can read and a digest of every byte.
 *
 * Owns: the format, writing and reading it piece by piece. Leaves to others: the rows (`store/saving/snapshot.ts`), which file it is.
 *
 * Format history: 1, first. Two lines of text: `muster snapshot 1`, and the head as JSON. Then the rows as one Zstandard stream, cut into
 * blocks: the length of each (u32, big-endian), and so many bytes. A length of 0 ends them. The last 32 bytes are the SHA-256 of
 * everything before.
 */
import { createHash } from 'node:crypto'
import { pipeline } from 'node:stream/promises'
// Not by name: a Node.js without zstd would fail at that, before the library can say that it is too old.
import zlib from 'node:zlib'
import { CHUNK_BYTES_MAX } from '../../store/saving/snapshot.ts'
import { BackupError } from './errors.ts'

/** What stands in front, readable with `head -2`. */
export interface SnapshotHead {
  /** Wall time when it was taken, ISO 8601. */
  readonly takenAt: string
  /** Of the program that made it. */
  readonly version: string
  readonly clusterId: string
  /**
   * Random, and another one each time a cluster is founded, also under the same id. Missing in snapshots of data in format 2, and of clusters that
   * have no founding yet.
   */
  readonly founding?: string
  /** The member that gave it. */
  readonly member: string
  /** The index at which everything in it stands, as clients see it. */
  readonly index: number
  /** The clock by which keys fall due, when it was taken. Milliseconds. */
  readonly clockMs: number
}

const FIRST_WORDS = 'muster snapshot '
const VERSION = 1
const LINE_BYTES_MAX = 64 * 1024
const LENGTH_BYTES = 4
const DIGEST_BYTES = 32
const BLOCK_BYTES_MAX = 64 * 1024

/** Fast: a member does it beside its work, and the threads that compress also write to its disk. */
const COMPRESSION = { chunkSize: BLOCK_BYTES_MAX, params: { [zlib.constants.ZSTD_c_compressionLevel]: 1 } }
/** A stream names the window that its reader must allocate. Ours take 512 KiB; more than 8 MiB is refused. */
const DECOMPRESSION = { chunkSize: CHUNK_BYTES_MAX, params: { [zlib.constants.ZSTD_d_windowLogMax]: 23 } }

/** Whether a file that begins so is a snapshot, of whatever version. */
export function isSnapshot(beginning: Buffer): boolean {
  return beginning.toString('latin1', 0, FIRST_WORDS.length) === FIRST_WORDS
}

/** The bytes of the file, as fast as they are asked for. */
export async function* writeSnapshot(head: SnapshotHead, chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const hash = createHash('sha256')
  const first = Buffer.from(`${FIRST_WORDS}${VERSION}\n${JSON.stringify(head)}\n`)
  hash.update(first)
  yield first
  // One for all chunks: each new one would take memory by the megabyte, and have the member collect its garbage.
  const packed = zlib.createZstdCompress(COMPRESSION)
  // What goes wrong is thrown by the loop.
  pipeline(chunks, packed).catch(() => {})
  for await (const block of packed as AsyncIterable<Buffer>) {
    const piece = Buffer.allocUnsafe(LENGTH_BYTES + block.length)
    piece.writeUInt32BE(block.length)
    piece.set(block, LENGTH_BYTES)
    hash.update(piece)
    yield piece
  }
  const end = Buffer.alloc(LENGTH_BYTES)
  yield Buffer.concat([end, hash.update(end).digest()])
}

/** A snapshot that is being read. */
export interface SnapshotReading {
  readonly head: SnapshotHead
  /**
   * The rows, to be read once and to the end. @throws BackupError when anything differs from what was written, at the latest after the
   * last chunk: nothing may be believed before.
   */
  chunks(): AsyncGenerator<Buffer, void, void>
  /** Instead of `chunks`: reads to the end and compares the digest, but unpacks nothing. @throws BackupError */
  verify(): Promise<void>
  /** Of the whole file, in hex: its name among all others. Empty until all chunks were read. */
  readonly digest: string
  /** How many were read so far. */
  readonly bytes: number
}

/** Reads the head. @param name of the file, for errors. @throws BackupError */
export async function readSnapshot(name: string, bytes: AsyncIterable<Buffer>): Promise<SnapshotReading> {
  const source = new Source(name, bytes)
  const version = (await source.line()).match(/^muster snapshot (\d+)$/)?.[1]
  if (version === undefined) throw damaged(name, 'it does not begin as one: it is another file, or damaged')
  if (Number(version) !== VERSION) {
    const sentence = `cannot read ${name}: it has format ${version}, this release knows ${VERSION}; a newer muster wrote it`
    throw new BackupError('MUSTER_BACKUP_NEWER', sentence)
  }
  const head = parseHead(name, await source.line())
  let digest = ''
  return {
    head,
    async *chunks() {
      const unpacked = zlib.createZstdDecompress(DECOMPRESSION)
      pipeline(blocksOf(source), unpacked).catch(() => {})
      try {
        yield* unpacked as AsyncIterable<Buffer>
      } catch (error) {
        throw isOfZstd(error) ? source.damaged('its content does not decompress', error) : error
      }
      digest = await source.end()
    },
    async verify() {
      for await (const _ of blocksOf(source));
      digest = await source.end()
    },
    get bytes() {
      return source.at
    },
    get digest() {
      return digest
    },
  }
}

/** Other errors are those of whatever gives the bytes, and say nothing about the snapshot. */
function isOfZstd(error: unknown): boolean {
  return error instanceof Error && 'code' in error && /^(ZSTD|Z)_/.test(String(error.code))
}

async function* blocksOf(source: Source): AsyncGenerator<Buffer, void, void> {
  for (;;) {
    const length = (await source.take(LENGTH_BYTES)).readUInt32BE()
    if (length === 0) return
    if (length > BLOCK_BYTES_MAX) throw source.damaged('there is a block of impossible size')
    yield await source.take(length)
  }
}

function parseHead(name: string, line: string): SnapshotHead {
  try {
    const head = JSON.parse(line) as SnapshotHead
    const { takenAt, index, clockMs } = head
    if (!Number.isNaN(Date.parse(takenAt)) && Number.isSafeInteger(index) && Number.isSafeInteger(clockMs)) return head
  } catch {
    // Told below.
  }
  throw damaged(name, 'its second line is not what was written')
}

function damaged(name: string, how: string, cause?: unknown): BackupError {
  return new BackupError('MUSTER_BACKUP_DAMAGED', `${name} is no whole snapshot: ${how}`, cause)
}

/** Bytes in the portions that are wanted, summed up on the way. */
class Source {
  readonly #name: string
  readonly #pieces: AsyncIterator<Buffer>
  readonly #hash = createHash('sha256')
  #rest: Buffer = Buffer.alloc(0)
  #at = 0

  constructor(name: string, bytes: AsyncIterable<Buffer>) {
    this.#name = name
    this.#pieces = bytes[Symbol.asyncIterator]()
  }

  get at(): number {
    return this.#at
  }

  damaged(how: string, cause?: unknown): BackupError {
    return damaged(this.#name, `${how}, before byte ${this.#at}`, cause)
  }

  /** The next line, without its end. */
  async line(): Promise<string> {
    for (;;) {
      const end = this.#rest.indexOf(0x0a)
      if (end !== -1) return (await this.take(end + 1)).toString('utf8', 0, end)
      const before = this.#rest
      if (before.length > LINE_BYTES_MAX || !(await this.#more())) return ''
      this.#rest = Buffer.concat([before, this.#rest])
    }
  }

  async take(length: number): Promise<Buffer> {
    const taken = await this.#cut(length)
    this.#hash.update(taken)
    return taken
  }

  /** Reads the digest, behind which nothing may come. */
  async end(): Promise<string> {
    const found = this.#hash.digest('hex')
    const written = (await this.#cut(DIGEST_BYTES)).toString('hex')
    if (written !== found) throw damaged(this.#name, 'its digest does not match its content')
    if (this.#rest.length > 0 || (await this.#more())) throw damaged(this.#name, `bytes follow its end at ${this.#at}`)
    return found
  }

  async #cut(length: number): Promise<Buffer> {
    const pieces = [this.#rest]
    let bytes = this.#rest.length
    while (bytes < length) {
      if (!(await this.#more())) throw damaged(this.#name, `it ends at byte ${this.#at + bytes}, before its end`)
      pieces.push(this.#rest)
      bytes += this.#rest.length
    }
    const all = pieces.length === 1 ? this.#rest : Buffer.concat(pieces)
    this.#rest = all.subarray(length)
    this.#at += length
    return all.subarray(0, length)
  }

  /** Puts the next piece into `#rest`; false at the end. */
  async #more(): Promise<boolean> {
    const next = await this.#pieces.next()
    if (next.done === true) return false
    this.#rest = next.value
    return true
  }
}
