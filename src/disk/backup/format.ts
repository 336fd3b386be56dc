/**
 * Writes and reads snapshot files as streams. A file holds the compressed rows that members send each other (`store/saving/snapshot.ts`),
 * with a human-readable header and a digest of every byte.
 *
 * Format 1, the only one so far: two lines of text, `muster snapshot 1` and the header as JSON. Then the rows as one Zstandard stream,
 * split into blocks that are each prefixed with their length (u32, big-endian). A length of 0 ends the blocks. The last 32 bytes are the
 * SHA-256 of everything before.
 */
import { createHash } from 'node:crypto'
import { pipeline } from 'node:stream/promises'
// No named imports: on a Node.js without zstd they would fail before the library can report that the version is too old.
import zlib from 'node:zlib'
import { CHUNK_BYTES_MAX } from '../../store/saving/snapshot.ts'
import { BackupError } from './errors.ts'

/** The header of a snapshot file, readable with `head -2`. */
export interface SnapshotHeader {
  /** The wall-clock time at which the snapshot was taken, in ISO 8601. */
  readonly takenAt: string
  /** The version of the program that wrote the snapshot. */
  readonly version: string
  readonly clusterId: string
  /**
   * The cluster incarnation: a random id that changes each time a cluster is bootstrapped, even with the same cluster id. Missing in
   * snapshots of format 2 data, and of clusters that have no incarnation id yet.
   */
  readonly founding?: string
  /** The member that served the snapshot. */
  readonly member: string
  /** The store index of the snapshot, as clients see it. */
  readonly index: number
  /** The store's TTL clock when the snapshot was taken, in milliseconds. */
  readonly clockMs: number
}

const MAGIC_PREFIX = 'muster snapshot '
const VERSION = 1
const LINE_BYTES_MAX = 64 * 1024
const LENGTH_BYTES = 4
const DIGEST_BYTES = 32
const BLOCK_BYTES_MAX = 64 * 1024

/** The fastest level: a member compresses while it serves requests, on the threads that also write to its disk. */
const COMPRESSION = { chunkSize: BLOCK_BYTES_MAX, params: { [zlib.constants.ZSTD_c_compressionLevel]: 1 } }
/** A stream declares the window that its reader must allocate. muster's streams use 512 KiB, and more than 8 MiB is refused. */
const DECOMPRESSION = { chunkSize: CHUNK_BYTES_MAX, params: { [zlib.constants.ZSTD_d_windowLogMax]: 23 } }

/** Whether a file that starts with these bytes is a snapshot of any version. */
export function isSnapshot(beginning: Buffer): boolean {
  return beginning.toString('latin1', 0, MAGIC_PREFIX.length) === MAGIC_PREFIX
}

/** Yields the bytes of the file as fast as the consumer reads them. */
export async function* writeSnapshot(header: SnapshotHeader, chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const hash = createHash('sha256')
  const first = Buffer.from(`${MAGIC_PREFIX}${VERSION}\n${JSON.stringify(header)}\n`)
  hash.update(first)
  yield first
  // Use one compressor for all chunks: each new one would allocate megabytes and trigger garbage collection in the member.
  const compressor = zlib.createZstdCompress(COMPRESSION)
  // Errors are thrown by the loop below.
  pipeline(chunks, compressor).catch(() => {})
  for await (const block of compressor as AsyncIterable<Buffer>) {
    const frame = Buffer.allocUnsafe(LENGTH_BYTES + block.length)
    frame.writeUInt32BE(block.length)
    frame.set(block, LENGTH_BYTES)
    hash.update(frame)
    yield frame
  }
  const end = Buffer.alloc(LENGTH_BYTES)
  yield Buffer.concat([end, hash.update(end).digest()])
}

/** A snapshot that is being read. */
export interface SnapshotFileReader {
  readonly header: SnapshotHeader
  /**
   * Yields the rows. Read them once and to the end. @throws BackupError if the file is damaged, at the latest after the last chunk, so no
   * data may be trusted before then.
   */
  chunks(): AsyncGenerator<Buffer, void, void>
  /** An alternative to `chunks`: reads to the end and verifies the digest without decompressing. @throws BackupError */
  verify(): Promise<void>
  /** The SHA-256 of the whole file in hex, which identifies the snapshot. Empty until all chunks were read. */
  readonly digest: string
  /** The number of bytes read so far. */
  readonly bytes: number
}

/** Reads the header. @param name The file's name, for error messages. @throws BackupError */
export async function readSnapshot(name: string, bytes: AsyncIterable<Buffer>): Promise<SnapshotFileReader> {
  const source = new HashingReader(name, bytes)
  const version = (await source.readLine()).match(/^muster snapshot (\d+)$/)?.[1]
  if (version === undefined) throw damagedError(name, 'it does not begin as one: it is another file, or damaged')
  if (Number(version) !== VERSION) {
    const message = `cannot read ${name}: it has format ${version}, this release knows ${VERSION}; a newer muster wrote it`
    throw new BackupError('MUSTER_BACKUP_NEWER', message)
  }
  const header = parseHeader(name, await source.readLine())
  let digest = ''
  return {
    header,
    async *chunks() {
      const decompressor = zlib.createZstdDecompress(DECOMPRESSION)
      pipeline(blocksOf(source), decompressor).catch(() => {})
      try {
        yield* decompressor as AsyncIterable<Buffer>
      } catch (error) {
        throw isZstdError(error) ? source.damagedError('its content does not decompress', error) : error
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

/** Other errors come from the input stream, and do not indicate a damaged snapshot. */
function isZstdError(error: unknown): boolean {
  return error instanceof Error && 'code' in error && /^(ZSTD|Z)_/.test(String(error.code))
}

async function* blocksOf(source: HashingReader): AsyncGenerator<Buffer, void, void> {
  for (;;) {
    const length = (await source.read(LENGTH_BYTES)).readUInt32BE()
    if (length === 0) return
    if (length > BLOCK_BYTES_MAX) throw source.damagedError('there is a block of impossible size')
    yield await source.read(length)
  }
}

function parseHeader(name: string, line: string): SnapshotHeader {
  try {
    const header = JSON.parse(line) as SnapshotHeader
    const { takenAt, index, clockMs } = header
    if (!Number.isNaN(Date.parse(takenAt)) && Number.isSafeInteger(index) && Number.isSafeInteger(clockMs))
      return header
  } catch {
    // Reported below.
  }
  throw damagedError(name, 'its second line is not what was written')
}

function damagedError(name: string, reason: string, cause?: unknown): BackupError {
  return new BackupError('MUSTER_BACKUP_DAMAGED', `${name} is no whole snapshot: ${reason}`, cause)
}

/** Reads lines and exact byte counts from a stream, and hashes the bytes as they are read. */
class HashingReader {
  readonly #name: string
  readonly #chunks: AsyncIterator<Buffer>
  readonly #hash = createHash('sha256')
  #buffered: Buffer = Buffer.alloc(0)
  #at = 0

  constructor(name: string, bytes: AsyncIterable<Buffer>) {
    this.#name = name
    this.#chunks = bytes[Symbol.asyncIterator]()
  }

  get at(): number {
    return this.#at
  }

  damagedError(reason: string, cause?: unknown): BackupError {
    return damagedError(this.#name, `${reason}, before byte ${this.#at}`, cause)
  }

  /** Returns the next line, without its newline. */
  async readLine(): Promise<string> {
    for (;;) {
      const end = this.#buffered.indexOf(0x0a)
      if (end !== -1) return (await this.read(end + 1)).toString('utf8', 0, end)
      const before = this.#buffered
      if (before.length > LINE_BYTES_MAX || !(await this.#readChunk())) return ''
      this.#buffered = Buffer.concat([before, this.#buffered])
    }
  }

  async read(length: number): Promise<Buffer> {
    const taken = await this.#readUnhashed(length)
    this.#hash.update(taken)
    return taken
  }

  /** Reads and verifies the digest, which must be the last thing in the stream. */
  async end(): Promise<string> {
    const found = this.#hash.digest('hex')
    const written = (await this.#readUnhashed(DIGEST_BYTES)).toString('hex')
    if (written !== found) throw damagedError(this.#name, 'its digest does not match its content')
    if (this.#buffered.length > 0 || (await this.#readChunk()))
      throw damagedError(this.#name, `bytes follow its end at ${this.#at}`)
    return found
  }

  async #readUnhashed(length: number): Promise<Buffer> {
    const chunks = [this.#buffered]
    let bytes = this.#buffered.length
    while (bytes < length) {
      if (!(await this.#readChunk()))
        throw damagedError(this.#name, `it ends at byte ${this.#at + bytes}, before its end`)
      chunks.push(this.#buffered)
      bytes += this.#buffered.length
    }
    const all = chunks.length === 1 ? this.#buffered : Buffer.concat(chunks)
    this.#buffered = all.subarray(length)
    this.#at += length
    return all.subarray(0, length)
  }

  /** Replaces `#buffered` with the next chunk. Returns false at the end of the stream. */
  async #readChunk(): Promise<boolean> {
    const next = await this.#chunks.next()
    if (next.done === true) return false
    this.#buffered = next.value
    return true
  }
}
