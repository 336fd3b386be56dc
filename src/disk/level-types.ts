/** The parts of the package `level` that muster uses, with those that its types leave out. */
import type { Level } from 'level'
import type { Row } from '../store/rows.ts'

/** With what the types of `level` leave out, since browsers lack it. */
export type LevelDb = Level<Buffer, Buffer> & {
  approximateSize(from: Buffer, to: Buffer): Promise<number>
  compactRange(from: Buffer, to: Buffer): Promise<void>
  /** The inner half of `batch`. The outer half copies and encodes every row, and our rows are buffers already. */
  _batch(rows: readonly Row[], options: { readonly sync: boolean }): Promise<void>
  _chainedBatch(): LevelBatch
}

/** The inner half of a chained batch. Unlike the outer half, it can be used again after it was written. */
export interface LevelBatch {
  _put(key: Buffer, value: Buffer): void
  _del(key: Buffer): void
  _write(options: { readonly sync: boolean }): Promise<void>
  _clear(): void
  close(): Promise<void>
}
