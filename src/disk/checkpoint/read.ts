/**
 * Reads a checkpoint and verifies it: the checksum of each row, and the count and checksum over all rows that its header records.
 *
 * Startup and the scrub (the background check for damage) both use this, so the scrub finds whatever a start would find.
 * `store/saving/rebuild.ts` builds the tree from the nodes, and `../saved-state.ts` checks the checkpoint against the log.
 */

import { TreeChecksum } from '../../store/checksums/tree-checksum.ts'
import type { Damage } from '../../store/errors.ts'
import type { Rebuilder } from '../../store/saving/rebuild.ts'
import type { RowBlock } from '../../store/saving/row-block.ts'
import type { RowSpan } from '../../store/saving/row-span.ts'
import { addRowToChecksum, decodeNode, pathOfKey, rowHasTtl, Section } from '../../store/saving/rows.ts'
import { ANY_KEY_MAY_BE_LOST } from '../errors.ts'
import type { Files, Throttle } from '../files.ts'
import type { StoredBlock } from '../history/block.ts'
import { Deadlines } from './deadlines.ts'
import { type CheckpointHeader, checksumOfBlocks, generationFolder } from './header.ts'
import { ROW_CHECKSUM_BYTES, verifyRow, verifyShortRows } from './row-checksum.ts'

export interface LoadedCheckpoint {
  readonly header: CheckpointHeader
  readonly blocks: readonly StoredBlock[]
  /** Damage to the files that left the rows intact. LevelDB might read such files differently, so it must not open them. */
  readonly fileDamage: Damage | undefined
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
  const damaged = (what: string): Error => files.damageError({ file: folder, what, missing: ANY_KEY_MAY_BE_LOST })
  const treeChecksum = new TreeChecksum()
  const blocks: StoredBlock[] = []
  const deadlines = new Deadlines()
  let header: CheckpointHeader | undefined
  let nextProgressAt = 1

  const processNonNodeRow = (section: number, value: Buffer): void => {
    if (section === Section.deadlines) deadlines.add(value)
    else if (section === Section.events) blocks.push(JSON.parse(value.toString()) as StoredBlock)
    else {
      header = JSON.parse(value.toString()) as CheckpointHeader
      rebuilder?.setExpectedNodes(header.nodes.count)
    }
  }

  const processNodeRow = ({ keyBytes, keyFrom, keyTo, valueBytes, valueFrom, valueTo }: RowSpan): void => {
    const node = deadlines.applyTo(decodeNode(pathOfKey(keyBytes, keyFrom, keyTo), valueBytes, valueFrom, valueTo))
    treeChecksum.add(node)
    if (rebuilder?.addNode(node) === false) throw damaged('it holds a key without its directory')
  }

  /** Skips the rows that need not be decoded. Returns the first row at or after `from` that must be decoded into a node. */
  const skipUndecodedRows = (rows: RowBlock, from: number, to: number): number => {
    if (rebuilder !== undefined) return rebuilder.pack(rows, from, to)
    let at = from
    while (at < to && (deadlines.isEmpty || !rowHasTtl(rows.values, rows.valueFrom[at] as number))) at += 1
    return at
  }

  /** Processes rows whose checksums have been verified. */
  const processRows = (rows: RowBlock, from: number, to: number): void => {
    let at = from
    for (; at < to && rows.sectionOf(at) !== Section.nodes; at += 1)
      processNonNodeRow(rows.sectionOf(at), rows.span(at).value())
    while (at < to) {
      for (const end = skipUndecodedRows(rows, at, to); at < end; at += 1)
        addRowToChecksum(treeChecksum, rows.values, rows.valueFrom[at] as number)
      if (at < to) processNodeRow(rows.span(at++))
    }
    if (treeChecksum.count < nextProgressAt || header === undefined) return
    nextProgressAt = treeChecksum.count + PROGRESS_ROWS
    progress?.(treeChecksum.count, Math.min(1, treeChecksum.count / header.nodes.count))
  }

  const verifyAndProcessRows = (rows: RowBlock, from: number, to: number): void => {
    for (let at = verifyShortRows(rows, from, to); at < to; at = verifyShortRows(rows, at + 1, to)) {
      const row = rows.span(at)
      if (verifyRow(row.key(), row.value()) === undefined) {
        throw damaged(`the row ${JSON.stringify(row.key().toString('latin1', 0, 100))} is not what was written`)
      }
      rows.valueTo[at] = row.valueTo - ROW_CHECKSUM_BYTES
    }
    processRows(rows, from, to)
  }

  const fileDamage = await files.readDb(folder, verifyAndProcessRows, throttle)
  const incompleteError = (what: string): Error =>
    fileDamage === undefined ? damaged(what) : files.damageError({ ...fileDamage, missing: ANY_KEY_MAY_BE_LOST })
  if (header === undefined) throw incompleteError('its head is missing')
  if (treeChecksum.count !== header.nodes.count)
    throw incompleteError(`it has ${treeChecksum.count} keys and directories, and had ${header.nodes.count}`)
  if (!treeChecksum.equals(header.nodes) || !checksumOfBlocks(blocks).equals(header.blocks)) {
    throw incompleteError('its rows do not add up to the sum that was written with them')
  }
  return { header, blocks, fileDamage }
}
