/**
 * How much memory keys take, counted rather than measured.
 *
 * Owns: the sizes, which are those of V8 on a 64-bit machine; `tests/store/tree/footprint.test.ts` holds them against the real heap. A count is
 * known before a write is applied, is equal on all members, and falls with a delete. The size of the heap does none of that, since it includes
 * garbage. Leaves to others: adding up (`keyspace.ts`), and how much is too much (`server/health/memory-rules.ts`).
 */
import { Buffer } from 'node:buffer'
import type { Node } from './node.ts'

/** The record, the heads of its two strings, its place in its directory's table, and room for a TTL. */
export const FILE_BYTES = 240
/** The same with a table of children, and a place among the names of its parent's directories. */
const DIRECTORY_BYTES = 750

/** What one of V8's pages holds. A string of up to half of that lies within one page, and what is left at the end is lost. */
const PAGE_BYTES = 255 * 1024
/** With shorter strings that loss is not worth counting. */
const PAGED_BYTES_MIN = 8 * 1024

/** A sum that several owners keep. */
export interface Tally {
  bytes: number
}

/** It does not read the value. */
export function nodeBytes({ key, value, valueBytes }: Node): number {
  return value === undefined ? directoryBytes(key) : FILE_BYTES + textBytes(key) + textBytes(value, valueBytes)
}

/** Its name is kept a second time, by its parent. */
export function directoryBytes(key: string): number {
  return DIRECTORY_BYTES + textBytes(key) + 2 * (key.length - key.lastIndexOf('/'))
}

/**
 * One character beyond ASCII can make V8 keep the whole string with two bytes for each. On the disk one may take three.
 *
 * @param savedBytes Its length in UTF-8. Give it for a stored value, so that a short request does not read a long one.
 */
export function textBytes(text: string, savedBytes = Buffer.byteLength(text)): number {
  const bytes = savedBytes === text.length ? savedBytes : 2 * text.length
  if (bytes < PAGED_BYTES_MIN || bytes > PAGE_BYTES / 2) return Math.max(bytes, savedBytes)
  return Math.max(Math.ceil(PAGE_BYTES / Math.floor(PAGE_BYTES / bytes)), savedBytes)
}
