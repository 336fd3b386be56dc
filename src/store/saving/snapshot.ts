/**
 * A whole state as a stream of bytes: sent from memory, and rebuilt beside the live state where it arrives.
 *
 * Owns: the stream's format, its checksum and counts, bounded chunks. Leaves to others: carrying it (peer/snapshot-send.ts), when to send
 * and whether to accept (replica/saving/snapshots.ts).
 *
 * Format history: 1, first. `MSNP`, version, then records: section (u8), key length and value length (u32 each), the
 * key behind its section, the value; marks first, then events, then nodes, parents first. The end record is a zero byte,
 * the number of records (f64) and the CRC-32 of every byte before that record.
 */

import assert from 'node:assert'
import { crc32 } from 'node:zlib'
import { ByteWriter } from '../bytes.ts'
import { Proof } from '../checksums/proof.ts'
import { StoreError } from '../errors.ts'
import { type Event, keptBefore } from '../events/event.ts'
import { blocksOf } from '../events/event-blocks.ts'
import { encodeEvents, eventHeadBytes, eventKey } from '../events/event-rows.ts'
import { type Purge, withoutPurged } from '../events/purges.ts'
import type { StoreOptions } from '../options.ts'
import type { HistoryReader, RowSink } from '../ports.ts'
import type { StateMachine } from '../state-machine.ts'
import type { Node } from '../tree/node.ts'
import type { Image } from './cut.ts'
import { Intake } from './intake.ts'
import { encodeMarks, encodeNode, MARKS_KEY, nodeKey, Section, type StateRow } from './rows.ts'

const MAGIC = Buffer.from('MSNP\x01', 'latin1')
const RECORD_HEAD_BYTES = 9
const END_BYTES = 13

/** Most bytes in a chunk that is sent. */
export const CHUNK_BYTES_MAX = 256 * 1024
const MIB = 1024 * 1024
/** The longest value of a key: a request has at most 16 MiB, and each byte of it that is not UTF-8 is stored as three. */
const TEXT_BYTES_MAX = 3 * 16 * MIB
/** The longest path. muster takes 4,096 bytes, but etcd took whatever fit into the 1 MiB of a request's head. */
const PATH_BYTES_MAX = 4 * MIB
/** Longest key and value that a receiver believes, by section. Longer ones mean that the stream is damaged. */
const ROW_BYTES_MAX: ReadonlyMap<number, { readonly key: number; readonly value: number }> = new Map([
  [Section.marks, { key: 0, value: 64 * 1024 }],
  [Section.nodes, { key: PATH_BYTES_MAX, value: TEXT_BYTES_MAX + 1024 }],
  // A million characters of small events, and then one with its value and the previous one (`event-rows.ts`).
  [Section.events, { key: 8, value: 4 * MIB + PATH_BYTES_MAX + 2 * TEXT_BYTES_MAX }],
])
/** Each event costs far more memory than its 8 bytes in a row's head. Members write at most 16,384 into one row. */
const EVENT_HEAD_BYTES_MAX = MIB

/**
 * The bytes of an image, at most `CHUNK_BYTES_MAX` at a time.
 *
 * @param history has to keep the events that were on disk when the image was taken.
 * @param pause lets others have the loop, after each chunk.
 * @throws StoreError MUSTER_DATA_DAMAGED when events cannot be read. The next image does without them.
 */
export async function* sendState(
  image: Image,
  history: HistoryReader,
  pause: () => Promise<void>,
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
      yield* cut(chunk)
      await pause()
    }
  }
  const rest = writer.finish()
  checksum = crc32(rest, checksum)
  const end = Buffer.alloc(END_BYTES)
  end.writeDoubleBE(records, 1)
  end.writeUInt32BE(checksum, 9)
  yield* cut(Buffer.concat([rest, end]))
}

/** Each row holds until the next is asked for. */
async function* rowsOf(image: Image, history: HistoryReader): AsyncGenerator<Iterable<StateRow>, void, void> {
  const { marks, recent, recentFrom } = image
  const writer = new ByteWriter()
  yield [[MARKS_KEY, encodeMarks(writer, marks)]]
  if (image.unsaved !== undefined) yield* keptRows(writer, image.unsaved, marks.clearedTo, history, image.purges)
  for (let from = marks.clearedTo + 1; from < recentFrom; ) {
    const events = await history.read(from)
    if ('lostTo' in events) {
      image.lost(events.lostTo)
      const what = `past events up to index ${events.lostTo} are damaged on the disk, and were discarded`
      throw new StoreError('MUSTER_DATA_DAMAGED', `cannot finish the snapshot: ${what}; try again`)
    }
    yield eventRows(
      writer,
      events.filter(({ index }) => index < recentFrom),
    )
    from = (events.at(-1)?.index ?? recentFrom) + 1
  }
  yield eventRows(writer, recent)
  yield nodeRows(writer, image)
}

/** Of the events up to `clearedTo` that are kept. Those that cannot be read are left out. */
async function* keptRows(
  writer: ByteWriter,
  unsaved: readonly Event[],
  clearedTo: number,
  history: HistoryReader,
  purges: readonly Purge[],
): AsyncGenerator<Iterable<StateRow>, void, void> {
  const end = Math.min(clearedTo + 1, unsaved[0]?.index ?? Number.POSITIVE_INFINITY)
  for (let from = 1; from < end; ) {
    const events = await history.read(from)
    if ('lostTo' in events) from = events.lostTo + 1
    else {
      yield eventRows(writer, withoutPurged(keptBefore(events, end), purges))
      from = (events.at(-1)?.index ?? end) + 1
    }
  }
  yield eventRows(writer, withoutPurged(keptBefore(unsaved, clearedTo + 1), purges))
}

function* eventRows(writer: ByteWriter, all: readonly Event[]): Generator<StateRow, void, void> {
  for (const { events } of blocksOf(all)) {
    writer.rewind()
    yield [eventKey((events[0] as Event).index), encodeEvents(writer, events)]
  }
}

function* nodeRows(writer: ByteWriter, image: Image): Generator<StateRow, void, void> {
  const proof = new Proof()
  for (const [path, node] of image.nodes) {
    proof.add(node as Node)
    writer.rewind()
    yield [nodeKey(writer, path), encodeNode(writer, node as Node)]
  }
  assert(proof.equals(image.proof), 'a snapshot has every node that the state has counted, and no other')
}

function* cut(bytes: Buffer): Generator<Buffer, void, void> {
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES_MAX) yield bytes.subarray(at, at + CHUNK_BYTES_MAX)
}

/**
 * Receives a snapshot: hands its rows to `sink`, and rebuilds its state. `StateMachine.install` takes that.
 *
 * @throws StoreError MUSTER_SNAPSHOT_BROKEN when the stream is cut short, damaged, too large, or ends with an error (its `cause`);
 *   MUSTER_DISK_FAILED.
 */
export async function receiveState(
  chunks: AsyncIterable<Buffer>,
  sink: RowSink,
  options: StoreOptions = {},
): Promise<StateMachine> {
  const receiver = new Receiver(sink, options)
  try {
    for await (const chunk of chunks) await receiver.take(chunk)
    return await receiver.finish()
  } catch (error) {
    if (error instanceof StoreError && (error.code === 'MUSTER_DISK_FAILED' || error.code === 'MUSTER_SNAPSHOT_BROKEN'))
      throw error
    const why = error instanceof Error ? error.message : String(error)
    throw new StoreError('MUSTER_SNAPSHOT_BROKEN', `cannot receive a snapshot: ${why}`, { cause: error })
  }
}

/** Where a receiver is in the stream. */
type Stage = 'magic' | 'records' | 'ended'

class Receiver {
  readonly #intake: Intake
  readonly #admit: StoreOptions['admitSnapshot']
  #stage: Stage = 'magic'
  /** Bytes received and not yet used. */
  #pending: Buffer[] = []
  #pendingBytes = 0
  /** Bytes without which the next step cannot be taken. */
  #wanted = MAGIC.length
  #checksum = 0
  #records = 0

  constructor(sink: RowSink, options: StoreOptions) {
    this.#intake = new Intake(sink, options)
    this.#admit = options.admitSnapshot
  }

  async take(chunk: Buffer): Promise<void> {
    if (this.#stage === 'ended') throw broken('bytes follow its end')
    this.#pending.push(chunk)
    this.#pendingBytes += chunk.length
    while (this.#pendingBytes >= this.#wanted && (this.#stage as Stage) !== 'ended') {
      const bytes = this.#pending.length === 1 ? (this.#pending[0] as Buffer) : Buffer.concat(this.#pending)
      const used = await this.#use(bytes)
      this.#pending = used === bytes.length ? [] : [bytes.subarray(used)]
      this.#pendingBytes = bytes.length - used
      if (used === 0) return
    }
    if ((this.#stage as Stage) === 'ended' && this.#pendingBytes > 0) throw broken('bytes follow its end')
  }

  async finish(): Promise<StateMachine> {
    if (this.#stage !== 'ended') throw broken('it was cut short')
    await this.#flush()
    return this.#intake.finish()
  }

  /** Uses the complete records in front; says how many bytes that were, and how many it needs to go on. */
  async #use(bytes: Buffer): Promise<number> {
    let at = 0
    if (this.#stage === 'magic') {
      if (!bytes.subarray(0, MAGIC.length).equals(MAGIC)) throw broken('it is not of a version known here')
      at = MAGIC.length
      this.#stage = 'records'
    }
    let checked = 0
    for (;;) {
      const left = bytes.length - at
      if (left === 0) {
        this.#wanted = 1
        break
      }
      const head = bytes[at] === 0 ? END_BYTES : RECORD_HEAD_BYTES
      this.#wanted = head
      if (left < head) break
      if (bytes[at] === 0) {
        this.#checksum = crc32(bytes.subarray(checked, at), this.#checksum)
        this.#end(bytes.subarray(at, at + END_BYTES))
        return at + END_BYTES
      }
      const keyBytes = bytes.readUInt32BE(at + 1)
      const valueBytes = bytes.readUInt32BE(at + 5)
      const most = ROW_BYTES_MAX.get(bytes[at] as number)
      if (most === undefined) throw broken('it holds a row of an unknown kind')
      if (keyBytes > most.key || valueBytes > most.value) throw broken('it holds a row of impossible size')
      this.#wanted = head + keyBytes + valueBytes
      if (left < this.#wanted) break
      const valueAt = at + head + keyBytes
      const isFull = this.#record(
        bytes[at] as Section,
        bytes.subarray(at + head, valueAt),
        bytes.subarray(valueAt, valueAt + valueBytes),
      )
      at += this.#wanted
      if (!isFull) continue
      this.#checksum = crc32(bytes.subarray(checked, at), this.#checksum)
      checked = at
      await this.#flush()
    }
    this.#checksum = crc32(bytes.subarray(checked, at), this.#checksum)
    return at
  }

  #record(section: Section, suffix: Buffer, value: Buffer): boolean {
    if (section === Section.events && eventHeadBytes(value) > EVENT_HEAD_BYTES_MAX) {
      throw broken('it holds a row with an impossible number of events')
    }
    if (section === Section.marks && this.#records > 0) throw broken('its marks are not in front')
    this.#records += 1
    return this.#intake.add(Buffer.concat([Buffer.from([section]), suffix]), value)
  }

  #end(end: Buffer): void {
    if (end.readDoubleBE(1) !== this.#records) throw broken('rows are missing')
    if (end.readUInt32BE(9) !== this.#checksum) throw broken('its checksum is wrong')
    this.#stage = 'ended'
  }

  async #flush(): Promise<void> {
    if (this.#admit?.(this.#intake.bytes) === false) throw broken('it does not fit into the memory of this member')
    await this.#intake.flush()
  }
}

function broken(how: string): StoreError {
  return new StoreError('MUSTER_SNAPSHOT_BROKEN', `cannot receive a snapshot: ${how}`)
}
