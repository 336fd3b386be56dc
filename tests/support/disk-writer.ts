/**
 * A process that opens a database, checks what it finds there, and writes until it is killed.
 *
 *     node tests/support/disk-writer.ts DIRECTORY ACKNOWLEDGED
 *
 * Owns: writes that follow from their number alone, so that the next life knows what has to be there. Says `open`, then the number of each write
 * that the disk has.
 */
import { Database } from '../../src/disk/database.ts'
import type { Row } from '../../src/store/rows.ts'

const KEYS = 50
const LAST = Buffer.from('x-last')

function valueAt(write: number): Buffer {
  // Most are small; some fill several blocks, so that journals and tables change often.
  return Buffer.alloc(write % 10 === 0 ? (write * 7919) % 400_000 : write % 300, `${write} `)
}

const [directory = '', acknowledged = '0'] = process.argv.slice(2)
const disk = await Database.open(directory)
const last = Number((await disk.get(LAST)) ?? 0)
if (last < Number(acknowledged)) throw new Error(`write ${acknowledged} was acknowledged, and the last one is ${last}`)
for (let write = Math.max(1, last - KEYS + 1); write <= last; write += 1) {
  const found = await disk.get(Buffer.from(`x${write % KEYS}`))
  if (found?.equals(valueAt(write)) !== true) throw new Error(`write ${write} of ${last} is not there`)
}
console.log('open')
for (let write = last + 1; ; write += 1) {
  const rows: Row[] = [
    { type: 'put', key: Buffer.from(`x${write % KEYS}`), value: valueAt(write) },
    { type: 'put', key: LAST, value: Buffer.from(String(write)) },
  ]
  await disk.write(rows, true)
  console.log(write)
}
