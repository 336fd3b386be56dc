/**
 * Stores the renewed TTL deadlines of a checkpoint in rows separate from their nodes. So a renewal rewrites no value, and a thousand
 * renewals cost LevelDB one row.
 *
 * A deadline applies only if its index is later than that of the node's row. So an outdated deadline is harmless, and the tree checksum in
 * the checkpoint's header detects a missing one.
 *
 * A row is a list of: path (u32 and UTF-8), store index, deadline and expiration (f64 each). Rows are numbered from 0.
 */
import { ByteReader, type ByteWriter } from '../../store/bytes.ts'
import { Section } from '../../store/saving/rows.ts'
import type { TtlNodes } from '../../store/tree/keyspace.ts'
import { type Node, withRenewedTtl } from '../../store/tree/node.ts'

/** A row ends when it reaches this size, or after `NODES_PER_ROW_MAX` nodes were examined for it: about a millisecond of work. */
const ROW_BYTES = 64 * 1024
const NODES_PER_ROW_MAX = 8 * 1024

/** The number of deadline rows in a checkpoint, and of deadlines in those rows. */
export interface DeadlineCounts {
  readonly rows: number
  readonly deadlines: number
}

export const NO_DEADLINES: DeadlineCounts = { rows: 0, deadlines: 0 }

export interface DeadlineBatch {
  /** Puts a row whose value is the writer's current content. */
  put(key: Buffer): void
  del(key: Buffer): void
  pause(): Promise<void>
}

/**
 * Appends rows for the renewed nodes. Once there are more stored deadlines than nodes with a TTL, all rows are rewritten instead. So a
 * checkpoint holds at most two deadlines for each such node, and writes at most two for each renewal.
 */
export async function writeDeadlines(
  writer: ByteWriter,
  { nodes, renewedFrom }: TtlNodes,
  before: DeadlineCounts,
  batch: DeadlineBatch,
): Promise<DeadlineCounts> {
  const isFullRewrite = before.deadlines > nodes.length
  const from = isFullRewrite ? 0 : renewedFrom
  let { rows, deadlines } = isFullRewrite ? NO_DEADLINES : before
  for (let at = 0; at < nodes.length; await batch.pause()) {
    writer.rewind()
    for (const end = Math.min(nodes.length, at + NODES_PER_ROW_MAX); at < end && writer.length < ROW_BYTES; at += 1) {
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

/** Collects the deadline rows of a checkpoint, to apply them to the node rows that follow. */
export class Deadlines {
  readonly #latest = new Map<string, readonly [index: number, deadlineMs: number, expirationMs: number]>()

  get isEmpty(): boolean {
    return this.#latest.size === 0
  }

  /** Adds a row whose checksum has been verified. Rows may come in any order. */
  add(value: Buffer): void {
    for (const reader = new ByteReader(value); reader.remaining > 0;) {
      const path = reader.string()
      const deadline = [reader.f64(), reader.f64(), reader.f64()] as const
      if (deadline[0] > (this.#latest.get(path)?.[0] ?? 0)) this.#latest.set(path, deadline)
    }
  }

  /** @param node The node as stored in its row. */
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
