/**
 * Reads a checkpoint, and checks that it is intact.
 *
 * Owns: the checksum of each row, and the proof over all of them. A start and the scrub both come through here, so the scrub finds what a
 * start would. Leaves to others: what is built of the nodes (`store/saving/rebuild.ts`), whether the log fits (`../saved-state.ts`).
 */

import { TreeChecksum } from '../../store/checksums/tree-checksum.ts'
import type { Damage } from '../../store/errors.ts'
import type { Rebuilder } from '../../store/saving/rebuild.ts'
import type { RowBlock } from '../../store/saving/row-block.ts'
import type { RowSpan } from '../../store/saving/row-span.ts'
import { addRowToChecksum, decodeNode, pathOfKey, rowHasTtl, Section } from '../../store/saving/rows.ts'
import { ANY_KEY } from '../errors.ts'
import type { Files, Pace } from '../files.ts'
import type { StoredBlock } from '../history/block.ts'
import { Deadlines } from './deadlines.ts'
import { folderOf, type Head, proofOfBlocks } from './head.ts'
import { SEAL_BYTES, unseal, unsealShort } from './row-checksum.ts'

export interface ReadCheckpoint {
  readonly head: Head
  readonly blocks: readonly StoredBlock[]
  /** What is wrong with its files, though its rows are intact. LevelDB might read them in another way, and must not open them. */
  readonly flaw: Damage | undefined
}

export interface ReadOptions {
  /** Gets the nodes. */
  readonly rebuilder?: Rebuilder
  readonly pace?: Pace
  /** Hears now and then how many nodes were read, and their share of all, from 0 to 1. */
  readonly progress?: ((rows: number, share: number) => void) | undefined
}

const PROGRESS_ROWS = 1000

/** @throws StoreError MUSTER_DATA_DAMAGED or MUSTER_DATA_DIR_UNUSABLE. */
export async function readCheckpoint(files: Files, generation: number, options: ReadOptions): Promise<ReadCheckpoint> {
  const { rebuilder, pace, progress } = options
  const folder = folderOf(generation)
  const damaged = (what: string): Error => files.damaged({ file: folder, what, missing: ANY_KEY })
  const proof = new TreeChecksum()
  const blocks: StoredBlock[] = []
  const deadlines = new Deadlines()
  let head: Head | undefined
  let nextTold = 1

  const takeOther = (section: number, value: Buffer): void => {
    if (section === Section.deadlines) deadlines.add(value)
    else if (section === Section.events) blocks.push(JSON.parse(value.toString()) as StoredBlock)
    else {
      head = JSON.parse(value.toString()) as Head
      rebuilder?.expect(head.nodes.count)
    }
  }

  const takeNode = ({ keyBytes, keyFrom, keyTo, bytes, from, to }: RowSpan): void => {
    const node = deadlines.applyTo(decodeNode(pathOfKey(keyBytes, keyFrom, keyTo), bytes, from, to))
    proof.add(node)
    if (rebuilder?.addNode(node) === false) throw damaged('it holds a key without its directory')
  }

  /** The first row from `from` on of which a node has to be made. */
  const passOver = (rows: RowBlock, from: number, to: number): number => {
    if (rebuilder !== undefined) return rebuilder.pack(rows, from, to)
    let at = from
    while (at < to && (deadlines.isEmpty || !rowHasTtl(rows.values, rows.valueFrom[at] as number))) at += 1
    return at
  }

  /** Of rows that have passed their checksums. */
  const take = (rows: RowBlock, from: number, to: number): void => {
    let at = from
    for (; at < to && rows.sectionOf(at) !== Section.nodes; at += 1)
      takeOther(rows.sectionOf(at), rows.span(at).value())
    while (at < to) {
      for (const end = passOver(rows, at, to); at < end; at += 1)
        addRowToChecksum(proof, rows.values, rows.valueFrom[at] as number)
      if (at < to) takeNode(rows.span(at++))
    }
    if (proof.count < nextTold || head === undefined) return
    nextTold = proof.count + PROGRESS_ROWS
    progress?.(proof.count, Math.min(1, proof.count / head.nodes.count))
  }

  const takeSealed = (rows: RowBlock, from: number, to: number): void => {
    for (let at = unsealShort(rows, from, to); at < to; at = unsealShort(rows, at + 1, to)) {
      const row = rows.span(at)
      if (unseal(row.key(), row.value()) === undefined) {
        throw damaged(`the row ${JSON.stringify(row.key().toString('latin1', 0, 100))} is not what was written`)
      }
      rows.valueTo[at] = row.to - SEAL_BYTES
    }
    take(rows, from, to)
  }

  const flaw = await files.readTable(folder, takeSealed, pace)
  const lacking = (what: string): Error =>
    flaw === undefined ? damaged(what) : files.damaged({ ...flaw, missing: ANY_KEY })
  if (head === undefined) throw lacking('its head is missing')
  if (proof.count !== head.nodes.count)
    throw lacking(`it has ${proof.count} keys and directories, and had ${head.nodes.count}`)
  if (!proof.equals(head.nodes) || !proofOfBlocks(blocks).equals(head.blocks)) {
    throw lacking('its rows do not add up to the sum that was written with them')
  }
  return { head, blocks, flaw }
}
