/**
 * The write-ahead log of etcd 2 and 3: `member/wal/SEQUENCE-INDEX.wal`.
 *
 * Owns: records, their running sum, which files belong together. Leaves to others: what a crash may leave at the end (`wal-end.ts`), what
 * entries ask for (`requests.ts`).
 *
 * A record is its length (8 bytes, little-endian; the highest byte tells of padding) and a message of type, sum and data. Files are made
 * at full size, so that a length of zero ends one. Each sum goes on from that of the record before it, also from file to file.
 */
import { readdir, readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { crc32c } from '../leveldb/crc32c.ts'
import { damaged } from './errors.ts'
import { Message } from './protobuf.ts'
import { hasRecordAfter, isTorn, LENGTH_BYTES, LENGTH_MASK, recordAt } from './wal-end.ts'

/** An entry of etcd's raft. */
export interface EtcdEntry {
  readonly index: number
  readonly term: number
  readonly kind: 'normal' | 'membership'
  readonly data: Uint8Array
}

/** What the log says. */
export interface EtcdLog {
  /** In hex, without leading zeros. */
  readonly memberId: string
  readonly clusterId: string
  readonly term: number
  readonly commitIndex: number
  /** After the index that was asked for, without holes. */
  readonly entries: readonly EtcdEntry[]
}

const Kind = { metadata: 1, entry: 2, state: 3, sum: 4, snapshot: 5 } as const
const NAME = /^([0-9a-f]{16})-([0-9a-f]{16})\.wal$/

interface LogFile {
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
  const reading = new Reading(afterIndex)
  const files = filesFrom(await readdir(folder), afterIndex)
  if (files.length === 0) throw damaged(folder, 'holds no log that goes on behind the snapshot')
  for (const [at, { name }] of files.entries()) {
    const file = join(folder, name)
    reading.take(file, await readFile(file), at === files.length - 1)
  }
  return reading.log(folder)
}

/** Whether `folder` exists and has files of a log. */
export async function holdsWal(folder: string): Promise<boolean> {
  try {
    return (await readdir(folder)).some((name) => NAME.test(name))
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return false
    throw error
  }
}

/** The file that is written to, and when that was last done. Milliseconds since 1970. */
export async function newestFile(folder: string): Promise<{ readonly file: string; readonly changedMs: number }> {
  const names = (await readdir(folder)).filter((name) => NAME.test(name)).sort()
  const file = names.at(-1) ?? ''
  return { file, changedMs: (await stat(join(folder, file))).mtimeMs }
}

/** The files that hold `afterIndex` and what follows, in order. */
function filesFrom(names: readonly string[], afterIndex: number): readonly LogFile[] {
  const files = names
    .flatMap((name): readonly LogFile[] => {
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
      throw damaged(file.name, `does not follow ${before.name}: a file between them is missing`)
    }
  })
  return wanted
}

/** Records so far. */
class Reading {
  readonly #afterIndex: number
  #sum = 0
  #metadata: Message | undefined
  #state: Message | undefined
  #entries: EtcdEntry[] = []

  constructor(afterIndex: number) {
    this.#afterIndex = afterIndex
  }

  /** @param isLast Only the last file may end in a record that a crash cut short. */
  take(file: string, bytes: Buffer, isLast: boolean): void {
    let at = 0
    // Without the padding, whose size no sum guards.
    let readTo = 0
    while (at + LENGTH_BYTES <= bytes.length) {
      const field = bytes.readBigUInt64LE(at)
      const length = Number(field & LENGTH_MASK)
      const padding = field >> 63n === 1n ? Number((field >> 56n) & 7n) : 0
      const from = at + LENGTH_BYTES
      if (from + length > bytes.length || !this.#record(file, bytes.subarray(from, from + length))) {
        const fail = (why: string): Error => damaged(file, `is damaged at byte ${at}: ${why}`)
        if (this.#record(file, recordAt(bytes, from))) throw fail('the length of a record is wrong')
        if (field !== 0n && !(isLast && isTorn(bytes, from, length))) throw fail('a record does not match its checksum')
        if (at === 0) throw fail('its first record is missing')
        // A record that is torn may look whole from outside.
        const isFramed = recordAt(bytes, from)?.length === length
        if (hasRecordAfter(bytes, isFramed ? from : readTo)) throw fail('a record cannot be read, and more follow it')
        return
      }
      readTo = from + length
      at = readTo + padding
    }
  }

  log(folder: string): EtcdLog {
    if (this.#metadata === undefined) throw damaged(folder, 'does not say whose log it is')
    return {
      memberId: this.#metadata.big(1).toString(16),
      clusterId: this.#metadata.big(2).toString(16),
      term: this.#state?.number(1) ?? 0,
      commitIndex: this.#state?.number(3) ?? 0,
      entries: this.#entries,
    }
  }

  /** False for a record that is not what was written. */
  #record(file: string, bytes: Uint8Array | undefined): boolean {
    if (bytes === undefined) return false
    let record: Message
    try {
      record = new Message(bytes)
    } catch {
      return false
    }
    const data = record.bytes(3)
    const sum = Number(record.big(2))
    const kind = Number(record.big(1))
    // The sum does not cover it.
    if (kind < Kind.metadata || kind > Kind.snapshot) return false
    if (kind === Kind.sum) {
      // The first one of all comes before anything was summed up.
      if (this.#sum !== 0 && this.#sum !== sum) return false
      this.#sum = sum
      return true
    }
    const next = crc32c(data, 0, data.length, this.#sum)
    if (next !== sum) return false
    this.#sum = next
    if (kind === Kind.metadata) this.#metadata = new Message(data)
    else if (kind === Kind.state) this.#state = new Message(data)
    else if (kind === Kind.entry) this.#entry(file, new Message(data))
    return true
  }

  /** An entry takes the place of the one with its index, and of all behind that: a new leader had others. */
  #entry(file: string, entry: Message): void {
    const index = entry.number(3)
    if (index <= this.#afterIndex) {
      this.#entries.length = 0
      return
    }
    const place = index - this.#afterIndex - 1
    if (place > this.#entries.length) throw damaged(file, `lacks the entries before index ${index}`)
    this.#entries.length = place
    this.#entries.push({
      index,
      term: entry.number(2),
      kind: entry.number(1) === 0 ? 'normal' : 'membership',
      data: entry.bytes(4),
    })
  }
}
