/**
 * The snapshot stream format: encodes a state from memory in bounded chunks, and rebuilds it beside the receiver's live state.
 * `peer/snapshot-send.ts` transfers it.
 *
 * Version 1 is `MSNP`, the version, then records: section (u8), key length and value length (u32 each), the key without its section byte,
 * and the value. The state metadata comes first, then events, then nodes, parents first. The end record is a zero byte, the number of
 * records (f64) and the CRC-32 of every byte before that record.
 */

import assert from 'node:assert'
import { crc32 } from 'node:zlib'
import { ByteWriter } from '../bytes.ts'
import { TreeChecksum } from '../checksums/tree-checksum.ts'
import { StoreError } from '../errors.ts'
import { type Event, retainedBefore } from '../events/event.ts'
import { blocksOf } from '../events/event-blocks.ts'
import { encodeEvents, eventHeaderBytes, eventKey } from '../events/event-rows.ts'
import { type Purge, withoutPurged } from '../events/purges.ts'
import type { StoreOptions } from '../options.ts'
import type { HistoryReader, RowSink } from '../ports.ts'
import type { StateMachine } from '../state-machine.ts'
import type { Node } from '../tree/node.ts'
import { RowImporter } from './row-importer.ts'
import { encodeNode, encodeStateMetadata, nodeKey, Section, STATE_METADATA_KEY, type StateRow } from './rows.ts'
import type { StateImage } from './state-capture.ts'

const MAGIC = Buffer.from('MSNP\x01', 'latin1')
const RECORD_HEADER_BYTES = 9
const END_BYTES = 13

/** Most bytes in a chunk that is sent. */
export const CHUNK_BYTES_MAX = 256 * 1024
const MIB = 1024 * 1024
/** The longest value of a key: a request has at most 16 MiB, and each byte of it that is not UTF-8 is stored as three. */
const TEXT_BYTES_MAX = 3 * 16 * MIB
/** The longest path. muster accepts 4,096 bytes, but etcd accepted whatever fit into 1 MiB of request headers. */
const PATH_BYTES_MAX = 4 * MIB
/** The longest key and value that a receiver accepts, by section. Longer ones mean that the stream is damaged. */
const ROW_BYTES_MAX: ReadonlyMap<number, { readonly key: number; readonly value: number }> = new Map([
  [Section.stateMeta, { key: 0, value: 64 * 1024 }],
  [Section.nodes, { key: PATH_BYTES_MAX, value: TEXT_BYTES_MAX + 1024 }],
  // Enough for a million characters of small events, followed by one event with the longest value and previous value (`event-rows.ts`).
  [Section.events, { key: 8, value: 4 * MIB + PATH_BYTES_MAX + 2 * TEXT_BYTES_MAX }],
])
/** Each event costs far more memory than its 8 bytes in a row's header. Members write at most 16,384 events into one row. */
const EVENT_HEADER_BYTES_MAX = MIB

/**
 * Encodes a captured state in chunks of at most `CHUNK_BYTES_MAX`.
 *
 * @param history Must keep the events that were on disk when the image was captured.
 * @param yieldToLoop Yields to the event loop after each chunk.
 * @throws StoreError MUSTER_DATA_DAMAGED if events cannot be read. The next image omits them.
 */
export async function* encodeSnapshot(
  image: StateImage,
  history: HistoryReader,
  yieldToLoop: () => Promise<void>,
): AsyncGenerator<Buffer, void, void> {
  const writer = new ByteWriter()
  writer.bytes(MAGIC)
  let checksum = 0
  let records = 0
  for await (const rows of rowsOf(image, history)) {
    for (const [key, value] of rows) {
      writer.u8(key[0] as number)
      writer.u32(key.length - 1)
      writer.u32(value.length)
      writer.bytes(key.subarray(1))
      writer.bytes(value)
      records += 1
      if (writer.length < CHUNK_BYTES_MAX) continue
      const chunk = writer.finish()
      checksum = crc32(chunk, checksum)
      yield* splitIntoChunks(chunk)
      await yieldToLoop()
    }
  }
  const rest = writer.finish()
  checksum = crc32(rest, checksum)
  const end = Buffer.alloc(END_BYTES)
  end.writeDoubleBE(records, 1)
  end.writeUInt32BE(checksum, 9)
  yield* splitIntoChunks(Buffer.concat([rest, end]))
}

/** Yields the rows of an image. Each row is valid only until the next one is requested. */
async function* rowsOf(image: StateImage, history: HistoryReader): AsyncGenerator<Iterable<StateRow>, void, void> {
  const { stateMeta, recentEvents, recentFrom } = image
  const writer = new ByteWriter()
  yield [[STATE_METADATA_KEY, encodeStateMetadata(writer, stateMeta)]]
  if (image.unsavedEvents !== undefined)
    yield* retainedEventRows(writer, image.unsavedEvents, stateMeta.clearedTo, history, image.purges)
  for (let from = stateMeta.clearedTo + 1; from < recentFrom;) {
    const events = await history.read(from)
    if ('lostUpToIndex' in events) {
      image.reportLost(events.lostUpToIndex)
      const reason = `past events up to index ${events.lostUpToIndex} are damaged on the disk, and were discarded`
      throw new StoreError('MUSTER_DATA_DAMAGED', `cannot finish the snapshot: ${reason}; try again`)
    }
    yield eventRows(
      writer,
      events.filter(({ index }) => index < recentFrom),
    )
    from = (events.at(-1)?.index ?? recentFrom) + 1
  }
  yield eventRows(writer, recentEvents)
  yield nodeRows(writer, image)
}

/**
 * Yields the rows of the events up to `clearedTo`, which are too old for watchers but retained for users to browse. Unreadable events are
 * skipped.
 */
async function* retainedEventRows(
  writer: ByteWriter,
  unsaved: readonly Event[],
  clearedTo: number,
  history: HistoryReader,
  purges: readonly Purge[],
): AsyncGenerator<Iterable<StateRow>, void, void> {
  const end = Math.min(clearedTo + 1, unsaved[0]?.index ?? Number.POSITIVE_INFINITY)
  for (let from = 1; from < end;) {
    const events = await history.read(from)
    if ('lostUpToIndex' in events) from = events.lostUpToIndex + 1
    else {
      yield eventRows(writer, withoutPurged(retainedBefore(events, end), purges))
      from = (events.at(-1)?.index ?? end) + 1
    }
  }
  yield eventRows(writer, withoutPurged(retainedBefore(unsaved, clearedTo + 1), purges))
}

function* eventRows(writer: ByteWriter, all: readonly Event[]): Generator<StateRow, void, void> {
  for (const { events } of blocksOf(all)) {
    writer.rewind()
    yield [eventKey((events[0] as Event).index), encodeEvents(writer, events)]
  }
}

function* nodeRows(writer: ByteWriter, image: StateImage): Generator<StateRow, void, void> {
  const checksum = new TreeChecksum()
  for (const [path, node] of image.nodes) {
    checksum.add(node as Node)
    writer.rewind()
    yield [nodeKey(writer, path), encodeNode(writer, node as Node)]
  }
  assert(checksum.equals(image.checksum), 'a snapshot has every node that the state has counted, and no other')
}

function* splitIntoChunks(bytes: Buffer): Generator<Buffer, void, void> {
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES_MAX) yield bytes.subarray(at, at + CHUNK_BYTES_MAX)
}

/**
 * Receives a snapshot: passes its rows to `sink`, and rebuilds its state for `StateMachine.install`.
 *
 * @throws StoreError MUSTER_SNAPSHOT_BROKEN if the stream is truncated, damaged, too large, or ends with an error (its `cause`);
 * MUSTER_DISK_FAILED.
 */
export async function receiveSnapshot(
  chunks: AsyncIterable<Buffer>,
  sink: RowSink,
  options: StoreOptions = {},
): Promise<StateMachine> {
  const parser = new SnapshotParser(sink, options)
  try {
    for await (const chunk of chunks) await parser.push(chunk)
    return await parser.finish()
  } catch (error) {
    if (error instanceof StoreError && (error.code === 'MUSTER_DISK_FAILED' || error.code === 'MUSTER_SNAPSHOT_BROKEN'))
      throw error
    const reason = error instanceof Error ? error.message : String(error)
    throw new StoreError('MUSTER_SNAPSHOT_BROKEN', `cannot receive a snapshot: ${reason}`, { cause: error })
  }
}

/** The parser's position in the stream. */
type ParserStage = 'magic' | 'records' | 'ended'

class SnapshotParser {
  readonly #importer: RowImporter
  readonly #admit: StoreOptions['admitSnapshot']
  #stage: ParserStage = 'magic'
  /** Bytes received and not yet used. */
  #pending: Buffer[] = []
  #pendingBytes = 0
  /** The bytes that must be buffered before parsing can continue. */
  #bytesNeeded = MAGIC.length
  #checksum = 0
  #records = 0

  constructor(sink: RowSink, options: StoreOptions) {
    this.#importer = new RowImporter(sink, options)
    this.#admit = options.admitSnapshot
  }

  async push(chunk: Buffer): Promise<void> {
    if (this.#stage === 'ended') throw brokenSnapshotError('bytes follow its end')
    this.#pending.push(chunk)
    this.#pendingBytes += chunk.length
    while (this.#pendingBytes >= this.#bytesNeeded && (this.#stage as ParserStage) !== 'ended') {
      const bytes = this.#pending.length === 1 ? (this.#pending[0] as Buffer) : Buffer.concat(this.#pending)
      const used = await this.#parseRecords(bytes)
      this.#pending = used === bytes.length ? [] : [bytes.subarray(used)]
      this.#pendingBytes = bytes.length - used
      if (used === 0) return
    }
    if ((this.#stage as ParserStage) === 'ended' && this.#pendingBytes > 0)
      throw brokenSnapshotError('bytes follow its end')
  }

  async finish(): Promise<StateMachine> {
    if (this.#stage !== 'ended') throw brokenSnapshotError('it was cut short')
    await this.#flush()
    return this.#importer.finish()
  }

  /** Parses the complete records at the start of `bytes`. Returns the bytes consumed, and sets `#bytesNeeded`. */
  async #parseRecords(bytes: Buffer): Promise<number> {
    let at = 0
    if (this.#stage === 'magic') {
      if (!bytes.subarray(0, MAGIC.length).equals(MAGIC)) throw brokenSnapshotError('it is not of a version known here')
      at = MAGIC.length
      this.#stage = 'records'
    }
    let checksummedTo = 0
    for (;;) {
      const left = bytes.length - at
      if (left === 0) {
        this.#bytesNeeded = 1
        break
      }
      const headerBytes = bytes[at] === 0 ? END_BYTES : RECORD_HEADER_BYTES
      this.#bytesNeeded = headerBytes
      if (left < headerBytes) break
      if (bytes[at] === 0) {
        this.#checksum = crc32(bytes.subarray(checksummedTo, at), this.#checksum)
        this.#verifyEnd(bytes.subarray(at, at + END_BYTES))
        return at + END_BYTES
      }
      const keyBytes = bytes.readUInt32BE(at + 1)
      const valueBytes = bytes.readUInt32BE(at + 5)
      const limits = ROW_BYTES_MAX.get(bytes[at] as number)
      if (limits === undefined) throw brokenSnapshotError('it holds a row of an unknown kind')
      if (keyBytes > limits.key || valueBytes > limits.value)
        throw brokenSnapshotError('it holds a row of impossible size')
      this.#bytesNeeded = headerBytes + keyBytes + valueBytes
      if (left < this.#bytesNeeded) break
      const valueAt = at + headerBytes + keyBytes
      const isFlushDue = this.#addRecord(
        bytes[at] as Section,
        bytes.subarray(at + headerBytes, valueAt),
        bytes.subarray(valueAt, valueAt + valueBytes),
      )
      at += this.#bytesNeeded
      if (!isFlushDue) continue
      this.#checksum = crc32(bytes.subarray(checksummedTo, at), this.#checksum)
      checksummedTo = at
      await this.#flush()
    }
    this.#checksum = crc32(bytes.subarray(checksummedTo, at), this.#checksum)
    return at
  }

  #addRecord(section: Section, suffix: Buffer, value: Buffer): boolean {
    if (section === Section.events && eventHeaderBytes(value) > EVENT_HEADER_BYTES_MAX) {
      throw brokenSnapshotError('it holds a row with an impossible number of events')
    }
    if (section === Section.stateMeta && this.#records > 0) throw brokenSnapshotError('its marks are not in front')
    this.#records += 1
    return this.#importer.add(Buffer.concat([Buffer.from([section]), suffix]), value)
  }

  #verifyEnd(end: Buffer): void {
    if (end.readDoubleBE(1) !== this.#records) throw brokenSnapshotError('rows are missing')
    if (end.readUInt32BE(9) !== this.#checksum) throw brokenSnapshotError('its checksum is wrong')
    this.#stage = 'ended'
  }

  async #flush(): Promise<void> {
    if (this.#admit?.(this.#importer.bytes) === false)
      throw brokenSnapshotError('it does not fit into the memory of this member')
    await this.#importer.flush()
  }
}

function brokenSnapshotError(reason: string): StoreError {
  return new StoreError('MUSTER_SNAPSHOT_BROKEN', `cannot receive a snapshot: ${reason}`)
}
