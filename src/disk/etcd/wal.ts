/**
 * Reads the write-ahead log of etcd 2 and 3: `member/wal/SEQUENCE-INDEX.wal`.
 *
 * A record is its length (8 bytes, little-endian; the highest byte encodes the padding) and a message of type, CRC and data. Files are
 * preallocated, so a length of zero ends a file. Each CRC continues from that of the previous record, also across files. `wal-end.ts`
 * recognizes torn writes, and `requests.ts` decodes the entries.
 */
import { readdir, readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { crc32c } from '../leveldb/crc32c.ts'
import { etcdDataDamaged } from './errors.ts'
import { ProtoMessage } from './protobuf.ts'
import { hasRecordAfter, isTorn, LENGTH_BYTES, LENGTH_MASK, recordAt } from './wal-end.ts'

/** A Raft log entry of etcd. */
export interface EtcdEntry {
  readonly index: number
  readonly term: number
  readonly kind: 'normal' | 'membership'
  readonly data: Uint8Array
}

/** The contents of the log. */
export interface EtcdLog {
  /** In hex, without leading zeros. */
  readonly memberId: string
  readonly clusterId: string
  readonly term: number
  readonly commitIndex: number
  /** The entries after the requested index, without gaps. */
  readonly entries: readonly EtcdEntry[]
}

const Kind = { metadata: 1, entry: 2, state: 3, sum: 4, snapshot: 5 } as const
const NAME = /^([0-9a-f]{16})-([0-9a-f]{16})\.wal$/

interface EtcdWalFile {
  readonly name: string
  readonly sequence: bigint
  readonly firstIndex: number
}

/**
 * Reads what was logged after `afterIndex`.
 *
 * @throws TakeoverError MUSTER_ETCD_DATA_DAMAGED.
 */
export async function readWal(folder: string, afterIndex: number): Promise<EtcdLog> {
  const reader = new WalReader(afterIndex)
  const files = filesFrom(await readdir(folder), afterIndex)
  if (files.length === 0) throw etcdDataDamaged(folder, 'holds no log that goes on behind the snapshot')
  for (const [at, { name }] of files.entries()) {
    const file = join(folder, name)
    reader.addFile(file, await readFile(file), at === files.length - 1)
  }
  return reader.result(folder)
}

/** Whether `folder` exists and has files of a log. */
export async function hasWalFiles(folder: string): Promise<boolean> {
  try {
    return (await readdir(folder)).some((name) => NAME.test(name))
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return false
    throw error
  }
}

/** The name of the newest log file, and its modification time in milliseconds since 1970. */
export async function newestFile(folder: string): Promise<{ readonly file: string; readonly changedMs: number }> {
  const names = (await readdir(folder)).filter((name) => NAME.test(name)).sort()
  const file = names.at(-1) ?? ''
  return { file, changedMs: (await stat(join(folder, file))).mtimeMs }
}

/** The files that hold `afterIndex` and what follows, in order. */
function filesFrom(names: readonly string[], afterIndex: number): readonly EtcdWalFile[] {
  const files = names
    .flatMap((name): readonly EtcdWalFile[] => {
      const [, sequence, index] = NAME.exec(name) ?? []
      if (sequence === undefined || index === undefined) return []
      return [{ name, sequence: BigInt(`0x${sequence}`), firstIndex: Number(`0x${index}`) }]
    })
    .sort((a, b) => (a.sequence < b.sequence ? -1 : 1))
  const first = files.findLastIndex(({ firstIndex }) => firstIndex <= afterIndex)
  const wanted = first === -1 ? [] : files.slice(first)
  wanted.forEach((file, at) => {
    const before = wanted[at - 1]
    if (before !== undefined && file.sequence !== before.sequence + 1n) {
      throw etcdDataDamaged(file.name, `does not follow ${before.name}: a file between them is missing`)
    }
  })
  return wanted
}

/** Accumulates the records of the log's files. */
class WalReader {
  readonly #afterIndex: number
  #crc = 0
  #metadata: ProtoMessage | undefined
  #state: ProtoMessage | undefined
  #entries: EtcdEntry[] = []

  constructor(afterIndex: number) {
    this.#afterIndex = afterIndex
  }

  /** @param isLast Only the last file may end in a torn record. */
  addFile(file: string, bytes: Buffer, isLast: boolean): void {
    let at = 0
    // The end of the last valid record, without its padding, whose size no checksum covers.
    let readTo = 0
    while (at + LENGTH_BYTES <= bytes.length) {
      const field = bytes.readBigUInt64LE(at)
      const length = Number(field & LENGTH_MASK)
      const padding = field >> 63n === 1n ? Number((field >> 56n) & 7n) : 0
      const from = at + LENGTH_BYTES
      if (from + length > bytes.length || !this.#readRecord(file, bytes.subarray(from, from + length))) {
        const fail = (why: string): Error => etcdDataDamaged(file, `is damaged at byte ${at}: ${why}`)
        if (this.#readRecord(file, recordAt(bytes, from))) throw fail('the length of a record is wrong')
        if (field !== 0n && !(isLast && isTorn(bytes, from, length))) throw fail('a record does not match its checksum')
        if (at === 0) throw fail('its first record is missing')
        // A torn record may still have valid framing.
        const isFramed = recordAt(bytes, from)?.length === length
        if (hasRecordAfter(bytes, isFramed ? from : readTo)) throw fail('a record cannot be read, and more follow it')
        return
      }
      readTo = from + length
      at = readTo + padding
    }
  }

  result(folder: string): EtcdLog {
    if (this.#metadata === undefined) throw etcdDataDamaged(folder, 'does not say whose log it is')
    return {
      memberId: this.#metadata.bigint(1).toString(16),
      clusterId: this.#metadata.bigint(2).toString(16),
      term: this.#state?.number(1) ?? 0,
      commitIndex: this.#state?.number(3) ?? 0,
      entries: this.#entries,
    }
  }

  /** Returns false if the record is invalid or its checksum does not match. */
  #readRecord(file: string, bytes: Uint8Array | undefined): boolean {
    if (bytes === undefined) return false
    let record: ProtoMessage
    try {
      record = new ProtoMessage(bytes)
    } catch {
      return false
    }
    const data = record.bytes(3)
    const sum = Number(record.bigint(2))
    const kind = Number(record.bigint(1))
    // The checksum does not cover the type.
    if (kind < Kind.metadata || kind > Kind.snapshot) return false
    if (kind === Kind.sum) {
      // The very first CRC record has no previous checksum to match.
      if (this.#crc !== 0 && this.#crc !== sum) return false
      this.#crc = sum
      return true
    }
    const next = crc32c(data, 0, data.length, this.#crc)
    if (next !== sum) return false
    this.#crc = next
    if (kind === Kind.metadata) this.#metadata = new ProtoMessage(data)
    else if (kind === Kind.state) this.#state = new ProtoMessage(data)
    else if (kind === Kind.entry) this.#appendEntry(file, new ProtoMessage(data))
    return true
  }

  /** An entry replaces the entry at its index and all later ones, as when a new leader overwrites the log. */
  #appendEntry(file: string, entry: ProtoMessage): void {
    const index = entry.number(3)
    if (index <= this.#afterIndex) {
      this.#entries.length = 0
      return
    }
    const offset = index - this.#afterIndex - 1
    if (offset > this.#entries.length) throw etcdDataDamaged(file, `lacks the entries before index ${index}`)
    this.#entries.length = offset
    this.#entries.push({
      index,
      term: entry.number(2),
      kind: entry.number(1) === 0 ? 'normal' : 'membership',
      data: entry.bytes(4),
    })
  }
}
