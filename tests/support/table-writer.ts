/**
 * A process that makes random writes to a LevelDB and then kills itself, even during a compaction.
 *
 * Usage: `node tests/support/table-writer.ts DIRECTORY SEED`
 *
 * The writes produce every kind of table: overwritten and deleted keys, versions kept by a snapshot, small buffers, and ranges compacted
 * down to the last level. Nothing is synced, because the operating system still writes out the data of a killed process.
 */
import { createHash } from 'node:crypto'
import * as fc from 'fast-check'
import type { Row } from '../../src/store/saving/rows.ts'
import { openSmallLevel } from './small-level.ts'

/** Bytes that no packing makes fewer. */
function unpackable(length: number): Buffer {
  return createHash('shake256', { outputLength: length }).update(String(length)).digest()
}

const KEY = fc.oneof(
  { weight: 100, arbitrary: fc.tuple(fc.nat(6), fc.nat(300)).map(([part, at]) => `n/${part}/${at}`) },
  // Longer than any room for keys.
  { weight: 1, arbitrary: fc.nat(100_000).map((length) => `n${'k'.repeat(length)}`) },
)
const VALUE = fc.oneof(
  { weight: 100, arbitrary: fc.nat(4000).map((length) => Buffer.alloc(length, `${length} `)) },
  { weight: 100, arbitrary: fc.nat(4000).map(unpackable) },
  // Larger than any room for blocks.
  { weight: 1, arbitrary: fc.nat(300_000).map((length) => Buffer.alloc(length, 'ab')) },
)
const ROW: fc.Arbitrary<Row> = fc.oneof(
  { weight: 3, arbitrary: fc.record({ type: fc.constant('put'), key: KEY.map(Buffer.from), value: VALUE }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('del'), key: KEY.map(Buffer.from) }) },
)
const STEP = fc.oneof(
  { weight: 20, arbitrary: fc.array(ROW, { minLength: 1, maxLength: 50, size: 'max' }) },
  { weight: 1, arbitrary: fc.constant('keep versions') },
  { weight: 1, arbitrary: fc.nat(6) },
)

const [directory = '', seed = '0'] = process.argv.slice(2)
const db = await openSmallLevel(directory)
for (const step of await fc.sample(STEP, { seed: Number(seed), numRuns: 120 })) {
  if (typeof step === 'number') await db.compactRange(Buffer.from(`n/${step}`), Buffer.from(`n/${step}~`))
  else if (typeof step === 'string') db.snapshot()
  else await db.batch([...step])
}
process.kill(process.pid, 'SIGKILL')
