/**
 * Computes the memory that nodes take from their sizes, instead of measuring the heap.
 *
 * The sizes are those of V8 on a 64-bit machine, and `tests/store/tree/footprint.integration.test.ts` checks them against the real heap. Unlike the
 * heap size, which includes garbage, this figure is known before a write is applied, is equal on all members, and falls with a delete.
 * `keyspace.ts` keeps the total, and `server/health/memory-rules.ts` sets the limits.
 */
import { Buffer } from 'node:buffer'
import type { Node } from './node.ts'

/** The node object, the headers of its two strings, its slot in the directory's map, and space for a TTL. */
export const FILE_BYTES = 240
/** Like `FILE_BYTES`, plus a map of children and a slot in its parent's set of subdirectories. */
const DIRECTORY_BYTES = 750

/** The capacity of a V8 heap page. A string of up to half this size never spans pages, so the remainder of a page is wasted. */
const PAGE_BYTES = 255 * 1024
/** For shorter strings, the wasted part of a page is negligible. */
const PAGED_BYTES_MIN = 8 * 1024

/** A byte count that several objects update. */
export interface ByteCounter {
  bytes: number
}

/** The memory of a node. Its value is not scanned. */
export function nodeBytes({ key, value, valueBytes }: Node): number {
  return value === undefined ? directoryBytes(key) : FILE_BYTES + textBytes(key) + textBytes(value, valueBytes)
}

/** The memory of a directory. Its parent keeps a second copy of its name. */
export function directoryBytes(key: string): number {
  return DIRECTORY_BYTES + textBytes(key) + 2 * (key.length - key.lastIndexOf('/'))
}

/**
 * The size of a string. One non-ASCII character can make V8 use two bytes for every character. On disk a character may take three.
 *
 * @param utf8Bytes Pass it for a stored value, so that a small request does not have to scan a long value.
 */
export function textBytes(text: string, utf8Bytes = Buffer.byteLength(text)): number {
  const bytes = utf8Bytes === text.length ? utf8Bytes : 2 * text.length
  if (bytes < PAGED_BYTES_MIN || bytes > PAGE_BYTES / 2) return Math.max(bytes, utf8Bytes)
  return Math.max(Math.ceil(PAGE_BYTES / Math.floor(PAGE_BYTES / bytes)), utf8Bytes)
}
