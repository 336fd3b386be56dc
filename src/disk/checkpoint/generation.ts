/**
 * One generation of the checkpoint: a LevelDB with a row for each node, and the history blocks that belong to it.
 *
 * A checkpoint is built in slices and written as one batch. LevelDB is opened only for writing, because startup reads its files directly.
 * `../storage.ts` chooses the current generation and serializes the calls.
 */

import assert from 'node:assert'
import type { Index } from '../../raft/types.ts'
import type { Checkpoint } from '../../replica/disk.ts'
import { ByteWriter } from '../../store/bytes.ts'
import { eventKey } from '../../store/events/event-rows.ts'
import { nodeKey, STATE_METADATA_KEY, type StateRow, writeNode } from '../../store/saving/rows.ts'
import type { TtlNodes } from '../../store/tree/keyspace.ts'
import { LAST_WRITES_LOST } from '../errors.ts'
import type { CheckpointDb, Files } from '../files.ts'
import { firstIndexOf, type StoredBlock } from '../history/block.ts'
import type { RequireSpace } from '../spare-space.ts'
import { type DeadlineCounts, NO_DEADLINES, writeDeadlines } from './deadlines.ts'
import { type CheckpointHeader, checksumOfBlocks, generationFolder } from './header.ts'
import { appendChecksum, verifyRow } from './row-checksum.ts'

/** About a millisecond of work. Each row is charged `ROW_COST_BYTES` in addition to its size. */
const SLICE_BYTES = 512 * 1024
const ROW_COST_BYTES = 1024
/** A staged generation need not be written atomically, so it is written in batches of this many slices. */
const STAGED_SLICES = 8

/** Can be shared, because each row is handed to its database before the next is started. */
const writer = new ByteWriter()

export interface GenerationParts {
  readonly files: Files
  /** Yields to the event loop. */
  readonly pause: () => Promise<void>
}

export class Generation {
  /** The history blocks, in event order. */
  blocks: readonly StoredBlock[]
  /** The LevelDB can no longer be written. */
  isBroken = false
  /** Events up to this index were found damaged. */
  lostUpToIndex = 0
  readonly #parts: GenerationParts
  /** The blocks that have rows in the checkpoint. Undefined if there is no checkpoint yet. */
  #savedBlocks: ReadonlySet<StoredBlock> | undefined
  #savedIndex: Index
  #deadlines: DeadlineCounts | undefined
  #number: number
  #db: CheckpointDb | undefined
  #writtenBytes = 0

  /** @param header The header of the existing checkpoint, which names `blocks`. */
  constructor(parts: GenerationParts, number: number, blocks: readonly StoredBlock[], header?: CheckpointHeader) {
    this.#parts = parts
    this.#number = number
    this.blocks = blocks
    this.#savedBlocks = header === undefined ? undefined : new Set(blocks)
    this.#savedIndex = header?.marks.appliedIndex ?? 0
    this.#deadlines = header?.deadlines
  }

  /** The generation number, which changes with each `reopen`. */
  get number(): number {
    return this.#number
  }

  /** The index of the last log entry that the checkpoint covers. */
  get savedIndex(): Index {
    return this.#savedIndex
  }

  /** The blocks that the saved checkpoint names. After a failed write they differ from `blocks`, and the next start needs them. */
  get savedBlocks(): readonly StoredBlock[] {
    return [...(this.#savedBlocks ?? [])]
  }

  /** Undefined until the first write. */
  get db(): Pick<CheckpointDb, 'compact' | 'pinFiles' | 'needsReopen'> | undefined {
    return this.#db
  }

  /** The bytes of rows written since this object was created. */
  get writtenBytes(): number {
    return this.#writtenBytes
  }

  /**
   * Continues in a copy of the LevelDB. The original stays current until the copy is open, verified, and named by the log.
   *
   * @param switchLog Records the new generation in the log, or returns false to cancel.
   * @throws StoreError, including MUSTER_DATA_DAMAGED.
   */
  async reopen(number: number, switchLog: () => Promise<boolean>): Promise<void> {
    const { files } = this.#parts
    const original = generationFolder(this.#number)
    await this.close()
    const db = await files.openDb(generationFolder(number), original)
    try {
      const stored = await db.get(STATE_METADATA_KEY)
      const header = stored && verifyRow(STATE_METADATA_KEY, stored)
      if (
        header === undefined ||
        (JSON.parse(header.toString()) as CheckpointHeader).marks.appliedIndex !== this.#savedIndex
      ) {
        throw files.damageError({
          file: original,
          what: `it no longer stands at entry ${this.#savedIndex}`,
          missing: LAST_WRITES_LOST,
        })
      }
      if (!(await switchLog())) return
      this.#number = number
      this.#db = db
    } finally {
      if (this.#db !== db) await db.close()
    }
  }

  /** Writes node rows before the generation's first checkpoint. */
  async addRows(rows: readonly StateRow[]): Promise<void> {
    const db = await this.#open()
    for (const [key, value] of rows) {
      writer.rewind()
      writer.bytes(value)
      this.#put(db, key)
    }
    await db.write()
  }

  /** `blocks` must already hold the checkpoint's blocks. @param requireSpace Given for a generation's first checkpoint. */
  async write(
    { changes, ttlNodes, stateMeta: stateMetadata, membership, checksum }: Checkpoint,
    requireSpace?: RequireSpace,
  ): Promise<void> {
    const db = await this.#open()
    let checkedBytes = this.#writtenBytes
    const writeBatch = async (): Promise<void> => {
      await requireSpace?.(this.#writtenBytes - checkedBytes)
      checkedBytes = this.#writtenBytes
      await db.write()
    }
    let cost = 0
    let slices = 0
    for (const [path, node] of changes) {
      writer.rewind()
      const key = nodeKey(writer, path)
      if (node === undefined) db.del(key)
      else writeNode(writer, node)
      cost += ROW_COST_BYTES + (node === undefined ? key.length : this.#put(db, key))
      if (cost < SLICE_BYTES) continue
      cost = 0
      slices += 1
      await (this.#savedBlocks === undefined && slices % STAGED_SLICES === 0 ? writeBatch() : this.#parts.pause())
    }
    const deadlines = ttlNodes === undefined ? this.#deadlines : await this.#writeDeadlines(db, ttlNodes)
    const { blocks } = this
    const kept = new Set(blocks)
    const saved = this.#savedBlocks ?? new Set<StoredBlock>()
    for (const block of saved) if (!kept.has(block)) db.del(eventKey(firstIndexOf(block)))
    for (const block of kept) if (!saved.has(block)) this.#putJson(db, eventKey(firstIndexOf(block)), block)
    const header: CheckpointHeader = {
      marks: stateMetadata,
      membership,
      nodes: checksum,
      blocks: checksumOfBlocks(blocks).data,
      deadlines,
    }
    this.#putJson(db, STATE_METADATA_KEY, header)
    await writeBatch()
    this.#savedBlocks = kept
    this.#deadlines = deadlines
    this.#savedIndex = stateMetadata.appliedIndex
  }

  async close(): Promise<void> {
    const db = this.#db
    this.#db = undefined
    await db?.close()
  }

  async #open(): Promise<CheckpointDb> {
    assert(
      this.#db !== undefined || this.#savedBlocks === undefined,
      'a saved generation must be reopened before a write',
    )
    this.#db ??= await this.#parts.files.openDb(generationFolder(this.#number))
    return this.#db
  }

  async #writeDeadlines(db: CheckpointDb, ttlNodes: TtlNodes): Promise<DeadlineCounts> {
    const { pause } = this.#parts
    const batch = { put: (key: Buffer) => void this.#put(db, key), del: (key: Buffer) => db.del(key), pause }
    return writeDeadlines(writer, ttlNodes, this.#deadlines ?? NO_DEADLINES, batch)
  }

  #putJson(db: CheckpointDb, key: Buffer, content: CheckpointHeader | StoredBlock): void {
    writer.text(JSON.stringify(content))
    this.#put(db, key)
  }

  /** Puts a row whose value is the writer's current content. @returns the size of the row. */
  #put(db: CheckpointDb, key: Buffer): number {
    const value = appendChecksum(key, writer)
    db.put(key, value)
    this.#writtenBytes += key.length + value.length
    return key.length + value.length
  }
}
