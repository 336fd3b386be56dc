/**
 * One saved state: a LevelDB with a row for each node, and the blocks of past events that belong to it.
 *
 * Owns: building a checkpoint in slices and writing it as one batch. A start reads the files itself, so LevelDB is opened only for that.
 * Leaves to others: which generation counts, and that one call follows the other (`../storage.ts`).
 */

import assert from 'node:assert'
import type { Index } from '../../raft/types.ts'
import type { Checkpoint } from '../../replica/disk.ts'
import { ByteWriter } from '../../store/bytes.ts'
import { eventKey } from '../../store/events/event-rows.ts'
import { nodeKey, STATE_METADATA_KEY, type StateRow, writeNode } from '../../store/saving/rows.ts'
import type { TtlNodes } from '../../store/tree/keyspace.ts'
import { LAST_WRITES } from '../errors.ts'
import type { Files, Table } from '../files.ts'
import { firstOf, type StoredBlock } from '../history/block.ts'
import type { AskForRoom } from '../spare-room.ts'
import { type DeadlineCounts, NO_DEADLINES, writeDeadlines } from './deadlines.ts'
import { folderOf, type Head, proofOfBlocks } from './head.ts'
import { seal, unseal } from './row-checksum.ts'

/** About a millisecond of work. Each row counts for some bytes more than it has. */
const SLICE_BYTES = 512 * 1024
const ROW_COST_BYTES = 1024
/** A generation that does not count yet need not be written atomically, and goes in batches of so many slices. */
const STAGED_SLICES = 8

/** Each row is handed to its table before the next is begun. */
const writer = new ByteWriter()

export interface GenerationParts {
  readonly files: Files
  /** Lets others have the loop. */
  readonly pause: () => Promise<void>
}

export class Generation {
  /** In the order of their events. */
  blocks: readonly StoredBlock[]
  /** Its LevelDB cannot be written any more. */
  isBroken = false
  /** Its events up to this index were found damaged. */
  lostTo = 0
  readonly #parts: GenerationParts
  /** Those of the blocks that have their rows. Undefined: there is no checkpoint yet. */
  #savedBlocks: ReadonlySet<StoredBlock> | undefined
  #savedIndex: Index
  #deadlines: DeadlineCounts | undefined
  #number: number
  #table: Table | undefined
  #writtenBytes = 0

  /** @param head of the checkpoint that it has already, which names these blocks. */
  constructor(parts: GenerationParts, number: number, blocks: readonly StoredBlock[], head?: Head) {
    this.#parts = parts
    this.#number = number
    this.blocks = blocks
    this.#savedBlocks = head === undefined ? undefined : new Set(blocks)
    this.#savedIndex = head?.marks.appliedIndex ?? 0
    this.#deadlines = head?.deadlines
  }

  /** Another one after each `reopen`. */
  get number(): number {
    return this.#number
  }

  /** The last entry that its checkpoint holds. */
  get savedIndex(): Index {
    return this.#savedIndex
  }

  /** The blocks that its checkpoint names. After a failed write they differ from `blocks`, and the next start needs them. */
  get savedBlocks(): readonly StoredBlock[] {
    return [...(this.#savedBlocks ?? [])]
  }

  /** Undefined until it was first written to. */
  get table(): Pick<Table, 'compact' | 'hold' | 'isWorn'> | undefined {
    return this.#table
  }

  /** Bytes of rows since it was made or read. */
  get writtenBytes(): number {
    return this.#writtenBytes
  }

  /**
   * Goes on in a copy of its LevelDB. The original counts until the copy is open, is checked, and is named by the log.
   *
   * @param switchLog names it there, or answers false.
   * @throws StoreError MUSTER_DATA_DAMAGED too.
   */
  async reopen(number: number, switchLog: () => Promise<boolean>): Promise<void> {
    const { files } = this.#parts
    const original = folderOf(this.#number)
    await this.close()
    const table = await files.openTable(folderOf(number), original)
    try {
      const sealed = await table.get(STATE_METADATA_KEY)
      const head = sealed && unseal(STATE_METADATA_KEY, sealed)
      if (head === undefined || (JSON.parse(head.toString()) as Head).marks.appliedIndex !== this.#savedIndex) {
        throw files.damaged({
          file: original,
          what: `it no longer stands at entry ${this.#savedIndex}`,
          missing: LAST_WRITES,
        })
      }
      if (!(await switchLog())) return
      this.#number = number
      this.#table = table
    } finally {
      if (this.#table !== table) await table.close()
    }
  }

  /** Writes rows of nodes, before its first checkpoint. */
  async addRows(rows: readonly StateRow[]): Promise<void> {
    const table = await this.#open()
    for (const [key, value] of rows) {
      writer.rewind()
      writer.bytes(value)
      this.#put(table, key)
    }
    await table.write()
  }

  /** `blocks` have to be those of the checkpoint by now. @param askForRoom for a first checkpoint. */
  async write({ changes, ttlNodes, marks, membership, checksum }: Checkpoint, askForRoom?: AskForRoom): Promise<void> {
    const table = await this.#open()
    let askedBytes = this.#writtenBytes
    const writeBatch = async (): Promise<void> => {
      await askForRoom?.(this.#writtenBytes - askedBytes)
      askedBytes = this.#writtenBytes
      await table.write()
    }
    let cost = 0
    let slices = 0
    for (const [path, node] of changes) {
      writer.rewind()
      const key = nodeKey(writer, path)
      if (node === undefined) table.del(key)
      else writeNode(writer, node)
      cost += ROW_COST_BYTES + (node === undefined ? key.length : this.#put(table, key))
      if (cost < SLICE_BYTES) continue
      cost = 0
      slices += 1
      await (this.#savedBlocks === undefined && slices % STAGED_SLICES === 0 ? writeBatch() : this.#parts.pause())
    }
    const deadlines = ttlNodes === undefined ? this.#deadlines : await this.#writeDeadlines(table, ttlNodes)
    const { blocks } = this
    const kept = new Set(blocks)
    const saved = this.#savedBlocks ?? new Set<StoredBlock>()
    for (const block of saved) if (!kept.has(block)) table.del(eventKey(firstOf(block)))
    for (const block of kept) if (!saved.has(block)) this.#putJson(table, eventKey(firstOf(block)), block)
    const head: Head = { marks, membership, nodes: checksum, blocks: proofOfBlocks(blocks).data, deadlines }
    this.#putJson(table, STATE_METADATA_KEY, head)
    await writeBatch()
    this.#savedBlocks = kept
    this.#deadlines = deadlines
    this.#savedIndex = marks.appliedIndex
  }

  async close(): Promise<void> {
    const table = this.#table
    this.#table = undefined
    await table?.close()
  }

  async #open(): Promise<Table> {
    assert(
      this.#table !== undefined || this.#savedBlocks === undefined,
      'a saved state is reopened before it is written',
    )
    this.#table ??= await this.#parts.files.openTable(folderOf(this.#number))
    return this.#table
  }

  async #writeDeadlines(table: Table, timed: TtlNodes): Promise<DeadlineCounts> {
    const { pause } = this.#parts
    const batch = { put: (key: Buffer) => void this.#put(table, key), del: (key: Buffer) => table.del(key), pause }
    return writeDeadlines(writer, timed, this.#deadlines ?? NO_DEADLINES, batch)
  }

  #putJson(table: Table, key: Buffer, content: Head | StoredBlock): void {
    writer.text(JSON.stringify(content))
    this.#put(table, key)
  }

  /** Its value is what the writer is building. @returns the length of the row. */
  #put(table: Table, key: Buffer): number {
    const value = seal(key, writer)
    table.put(key, value)
    this.#writtenBytes += key.length + value.length
    return key.length + value.length
  }
}
