/**
 * Reads a checkpoint and verifies it: the checksum of each row, and the proof (a count and checksum over all rows).
 *
 * Startup and the scrub both use this, so the scrub finds whatever a start would find. `store/saving/rebuild.ts` builds the tree from the
 * nodes, and `../saved-state.ts` checks the checkpoint against the log.
 */

import { TreeChecksum } from '../../store/checksums/tree-checksum.ts'
import type { Damage } from '../../store/errors.ts'
import type { Rebuilder } from '../../store/saving/rebuild.ts'
import type { RowBlock } from '../../store/saving/row-block.ts'
import type { RowSpan } from '../../store/saving/row-span.ts'
import { addRowToChecksum, decodeNode, pathOfKey, rowHasTtl, Section } from '../../store/saving/rows.ts'
import { ANY_KEY_LOST } from '../errors.ts'
import type { Files, Throttle } from '../files.ts'
import type { StoredBlock } from '../history/block.ts'
import { Deadlines } from './deadlines.ts'
import { type CheckpointHeader, generationFolder, proofOfBlocks } from './header.ts'
import { ROW_CHECKSUM_BYTES, verifyRow, verifyShortRows } from './row-checksum.ts'

export interface LoadedCheckpoint {
  readonly head: CheckpointHeader
  readonly blocks: readonly StoredBlock[]
  /** Damage to the files that left the rows intact. LevelDB might read such files differently, so it must not open them. */
  readonly flaw: Damage | undefined
}

export interface ReadCheckpointOptions {
  /** Receives the nodes. */
  readonly rebuilder?: Rebuilder
  readonly throttle?: Throttle
  /** Called periodically with the number of nodes read and their fraction of the total, from 0 to 1. */
  readonly progress?: ((rows: number, fraction: number) => void) | undefined
}

const PROGRESS_ROWS = 1000

/** @throws StoreError MUSTER_DATA_DAMAGED or MUSTER_DATA_DIR_UNUSABLE. */
export async function readCheckpoint(
  files: Files,
  generation: number,
  options: ReadCheckpointOptions,
): Promise<LoadedCheckpoint> {
  const { rebuilder, throttle, progress } = options
  const folder = generationFolder(generation)
  const damaged = (what: string): Error => files.damaged({ file: folder, what, missing: ANY_KEY_LOST })
  const proof = new TreeChecksum()
  const blocks: StoredBlock[] = []
  const deadlines = new Deadlines()
  let head: CheckpointHeader | undefined
  let nextProgressAt = 1

  const takeOther = (section: number, value: Buffer): void => {
    if (section === Section.deadlines) deadlines.add(value)
    else if (section === Section.events) blocks.push(JSON.parse(value.toString()) as StoredBlock)
    else {
      head = JSON.parse(value.toString()) as CheckpointHeader
      rebuilder?.expect(head.nodes.count)
    }
  }

  const takeNode = ({ keyBytes, keyFrom, keyTo, bytes, from, to }: RowSpan): void => {
    const node = deadlines.applyTo(decodeNode(pathOfKey(keyBytes, keyFrom, keyTo), bytes, from, to))
    proof.add(node)
    if (rebuilder?.addNode(node) === false) throw damaged('it holds a key without its directory')
  }

  /** Skips the rows that need not be decoded. Returns the first row at or after `from` that must be decoded into a node. */
  const skipPackable = (rows: RowBlock, from: number, to: number): number => {
    if (rebuilder !== undefined) return rebuilder.pack(rows, from, to)
    let at = from
    while (at < to && (deadlines.isEmpty || !rowHasTtl(rows.values, rows.valueFrom[at] as number))) at += 1
    return at
  }

  /** Processes rows whose checksums have been verified. */
  const take = (rows: RowBlock, from: number, to: number): void => {
    let at = from
    for (; at < to && rows.sectionOf(at) !== Section.nodes; at += 1)
      takeOther(rows.sectionOf(at), rows.span(at).value())
    while (at < to) {
      for (const end = skipPackable(rows, at, to); at < end; at += 1)
        addRowToChecksum(proof, rows.values, rows.valueFrom[at] as number)
      if (at < to) takeNode(rows.span(at++))
    }
    if (proof.count < nextProgressAt || head === undefined) return
    nextProgressAt = proof.count + PROGRESS_ROWS
    progress?.(proof.count, Math.min(1, proof.count / head.nodes.count))
  }

  const verifyAndTake = (rows: RowBlock, from: number, to: number): void => {
    for (let at = verifyShortRows(rows, from, to); at < to; at = verifyShortRows(rows, at + 1, to)) {
      const row = rows.span(at)
      if (verifyRow(row.key(), row.value()) === undefined) {
        throw damaged(`the row ${JSON.stringify(row.key().toString('latin1', 0, 100))} is not what was written`)
      }
      rows.valueTo[at] = row.to - ROW_CHECKSUM_BYTES
    }
    take(rows, from, to)
  }

  const flaw = await files.readDb(folder, verifyAndTake, throttle)
  const incompleteError = (what: string): Error =>
    flaw === undefined ? damaged(what) : files.damaged({ ...flaw, missing: ANY_KEY_LOST })
  if (head === undefined) throw incompleteError('its head is missing')
  if (proof.count !== head.nodes.count)
    throw incompleteError(`it has ${proof.count} keys and directories, and had ${head.nodes.count}`)
  if (!proof.equals(head.nodes) || !proofOfBlocks(blocks).equals(head.blocks)) {
    throw incompleteError('its rows do not add up to the sum that was written with them')
  }
  return { head, blocks, flaw }
}
