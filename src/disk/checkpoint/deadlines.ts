/**
 * The renewed deadlines of a checkpoint. They stand apart from the rows of their nodes, so that a renewal rewrites no value, and a thousand
 * of them cost LevelDB one row.
 *
 * Owns: their form, which of them count, and when old ones go. A deadline counts if its index is later than that of the node's row. So one
 * that is out of date does no harm, and the checkpoint's proof finds one that is missing.
 *
 * A row is a list of: path (u32 and UTF-8), store index, deadline and expiration (f64 each). Rows are numbered from 0.
 */
import { ByteReader, type ByteWriter } from '../../store/bytes.ts'
import { Section } from '../../store/saving/rows.ts'
import type { TtlNodes } from '../../store/tree/keyspace.ts'
import { type Node, withRenewedTtl } from '../../store/tree/node.ts'

/** A row ends once it has so many bytes, or so many nodes were looked at for it: about a millisecond of work. */
const ROW_BYTES = 64 * 1024
const LOOKED_AT_MAX = 8 * 1024

/** What a checkpoint has. */
export interface DeadlineCounts {
  readonly rows: number
  readonly deadlines: number
}

export const NO_DEADLINES: DeadlineCounts = { rows: 0, deadlines: 0 }

export interface DeadlineBatch {
  /** Its value is what the writer is building. */
  put(key: Buffer): void
  del(key: Buffer): void
  pause(): Promise<void>
}

/**
 * Adds rows for what was renewed. Once there are more deadlines than nodes with a TTL, all rows are written anew instead. So a checkpoint
 * holds at most two deadlines for each such node, and writes at most two for each renewal.
 */
export async function writeDeadlines(
  writer: ByteWriter,
  { nodes, renewedFrom }: TtlNodes,
  before: DeadlineCounts,
  batch: DeadlineBatch,
): Promise<DeadlineCounts> {
  const isAnew = before.deadlines > nodes.length
  const from = isAnew ? 0 : renewedFrom
  let { rows, deadlines } = isAnew ? NO_DEADLINES : before
  for (let at = 0; at < nodes.length; await batch.pause()) {
    writer.rewind()
    for (const end = Math.min(nodes.length, at + LOOKED_AT_MAX); at < end && writer.length < ROW_BYTES; at += 1) {
      const { key, modifiedIndex, deadlineMs, expirationMs } = nodes[at] as Node
      if (modifiedIndex < from) continue
      writer.string(key)
      writer.f64(modifiedIndex)
      writer.f64(deadlineMs)
      writer.f64(expirationMs)
      deadlines += 1
    }
    if (writer.length > 0) batch.put(keyOf(rows++))
  }
  for (let number = rows; number < before.rows; number += 1) batch.del(keyOf(number))
  return { rows, deadlines }
}

/** The deadlines that were read, for the nodes whose rows follow. */
export class Deadlines {
  readonly #latest = new Map<string, readonly [index: number, deadlineMs: number, expirationMs: number]>()

  get isEmpty(): boolean {
    return this.#latest.size === 0
  }

  /** Takes a row that has passed its checksum. Rows may come in any order. */
  add(value: Buffer): void {
    for (const reader = new ByteReader(value); reader.remaining > 0; ) {
      const path = reader.string()
      const deadline = [reader.f64(), reader.f64(), reader.f64()] as const
      if (deadline[0] > (this.#latest.get(path)?.[0] ?? 0)) this.#latest.set(path, deadline)
    }
  }

  /** @param node as its row has it. */
  applyTo(node: Node): Node {
    const deadline = node.deadlineMs === 0 ? undefined : this.#latest.get(node.key)
    return deadline !== undefined && deadline[0] > node.modifiedIndex ? withRenewedTtl(node, ...deadline) : node
  }
}

function keyOf(number: number): Buffer {
  const key = Buffer.alloc(5, Section.deadlines)
  key.writeUInt32BE(number, 1)
  return key
}
