/**
 * One saved state: a LevelDB with a row for each node, and the blocks of past events that belong to it.
 *
 * Owns: building a checkpoint in slices and writing it as one batch. LevelDB is opened only for that, since a start reads its files itself.
 * Leaves to others: which generation counts, and that one call follows the other (`../storage.ts`).
 */
import type { Index } from '../../raft/types.ts'
import type { Checkpoint } from '../../replica/disk.ts'
import { ByteWriter } from '../../store/bytes.ts'
import { eventKey } from '../../store/events/event-rows.ts'
import { MARKS_KEY, nodeKey, type StateRow, writeNode } from '../../store/saving/rows.ts'
import type { Files, Table } from '../files.ts'
import { firstOf, type StoredBlock } from '../history/block.ts'
import { folderOf, type Head, proofOfBlocks } from './head.ts'
import { seal } from './row-checksum.ts'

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
  readonly number: number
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
  #table: Table | undefined
  #writtenBytes = 0

  /** @param savedIndex of the checkpoint that it has already, which names these blocks. */
  constructor(parts: GenerationParts, number: number, blocks: readonly StoredBlock[], savedIndex?: Index) {
    this.#parts = parts
    this.number = number
    this.blocks = blocks
    this.#savedBlocks = savedIndex === undefined ? undefined : new Set(blocks)
    this.#savedIndex = savedIndex ?? 0
  }

  /** The last entry that its checkpoint holds. */
  get savedIndex(): Index {
    return this.#savedIndex
  }

  /** Undefined until it was first written to. */
  get table(): Pick<Table, 'compact' | 'hold'> | undefined {
    return this.#table
  }

  /** Bytes of rows since it was made or read. */
  get writtenBytes(): number {
    return this.#writtenBytes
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

  /** `blocks` have to be those of the checkpoint by now. */
  async write({ changes, marks, membership, proof }: Checkpoint): Promise<void> {
    const table = await this.#open()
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
      await (this.#savedBlocks === undefined && slices % STAGED_SLICES === 0 ? table.write() : this.#parts.pause())
    }
    const { blocks } = this
    const kept = new Set(blocks)
    const saved = this.#savedBlocks ?? new Set<StoredBlock>()
    for (const block of saved) if (!kept.has(block)) table.del(eventKey(firstOf(block)))
    for (const block of kept) if (!saved.has(block)) this.#putJson(table, eventKey(firstOf(block)), block)
    const head: Head = { marks, membership, nodes: proof, blocks: proofOfBlocks(blocks).data }
    this.#putJson(table, MARKS_KEY, head)
    await table.write()
    this.#savedBlocks = kept
    this.#savedIndex = marks.appliedIndex
  }

  async close(): Promise<void> {
    const table = this.#table
    this.#table = undefined
    await table?.close()
  }

  async #open(): Promise<Table> {
    this.#table ??= await this.#parts.files.openTable(folderOf(this.number), this.#savedBlocks === undefined)
    return this.#table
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
