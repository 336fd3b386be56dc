/**
 * Tests that the sizes declared in a snapshot are checked before memory is allocated, and that the largest rows that members write are
 * still accepted.
 */

import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import zlib from 'node:zlib'
import { expect, test } from 'vitest'
import { readContents, rebuildContents } from '../../../src/disk/backup/contents.ts'
import { OPTIONS } from '../../../src/server/config/options.ts'
import { Section } from '../../../src/store/saving/rows.ts'
import { receiveSnapshot } from '../../../src/store/saving/snapshot.ts'
import { savedSnapshot } from '../../support/saved-snapshot.ts'
import { scratchDir } from '../../support/scratch.ts'
import { sized } from '../../support/search.ts'
import { command } from '../../support/store-rig.ts'

const MIB = 1024 * 1024
const NOWHERE = { add: async () => {} }

async function* once(...pieces: readonly Buffer[]): AsyncGenerator<Buffer> {
  yield* pieces
}

/** The beginning of a stream, up to the sizes of its first row. */
function claim(section: number, keyBytes: number, valueBytes: number): Buffer {
  const bytes = Buffer.alloc(14)
  bytes.write('MSNP\x01', 'latin1')
  bytes[5] = section
  bytes.writeUInt32BE(keyBytes, 6)
  bytes.writeUInt32BE(valueBytes, 10)
  return bytes
}

test.each([
  ['a value', claim(Section.nodes, 1, 49 * MIB), 'impossible size'],
  ['a path', claim(Section.nodes, 5 * MIB, 9), 'impossible size'],
  ['events', claim(Section.events, 8, 105 * MIB), 'impossible size'],
  ['the key of an events row', claim(Section.events, MIB, 9), 'impossible size'],
  ['state metadata', claim(Section.stateMeta, 0, MIB), 'impossible size'],
  ['a row of an unknown kind', claim(0x7a, 1, MIB), 'unknown kind'],
])('rejects an oversized length for %s before reading the data', async (_, bytes, why) => {
  await expect(receiveSnapshot(once(bytes), NOWHERE)).rejects.toThrow(why)
})

test('rejects a row that declares more events than any member writes', async () => {
  const value = Buffer.alloc(2 * MIB)
  value[0] = 1
  value.writeUInt32BE(200_000, 1)
  const stream = once(claim(Section.events, 8, value.length), Buffer.alloc(8), value)
  await expect(receiveSnapshot(stream, NOWHERE)).rejects.toThrow('impossible number of events')
})

test('accepts a very large value, including in an event that also holds the previous value', async () => {
  // What a request leaves that has no byte of UTF-8.
  const value = '\ufffd'.repeat(sized(2 * MIB, OPTIONS.maxRequestBytes.max))
  const { bytes } = await savedSnapshot((rig) => {
    rig.do(command.set('/a', value))
    rig.do(command.set('/a', value))
  })
  const { store } = await rebuildContents('x', once(bytes))
  expect(store.tree.find('/a')?.value === value).toBe(true)
}, 60_000)

test('rejects a damaged file before decompressing any row', async () => {
  const { bytes } = await savedSnapshot((rig) => {
    for (let at = 0; at < 4; at += 1) rig.do(command.set(`/${at}`, 'x'.repeat(MIB)))
  })
  const file = join(await scratchDir(), 'x.snap')
  await writeFile(file, bytes.fill(0, bytes.length - 32))
  let batches = 0
  const disk = { add: async () => void ++batches }
  await expect(readContents(file, disk)).rejects.toMatchObject({ code: 'MUSTER_BACKUP_DAMAGED' })
  expect(batches).toBe(0)
})

test('rejects a zstd frame that requires a 128 MiB window', async () => {
  const { bytes } = await savedSnapshot(() => {})
  // A frame's magic, no flags, the window, and a last block that is empty.
  const frame = Buffer.from([0x28, 0xb5, 0x2f, 0xfd, 0, (27 - 10) << 3, 1, 0, 0])
  expect(zlib.zstdDecompressSync(frame)).toHaveLength(0)
  const head = bytes.subarray(0, bytes.indexOf('}\n') + 2)
  const stream = once(head, Buffer.from([0, 0, 0, frame.length]), frame, Buffer.alloc(36))
  await expect(rebuildContents('x', stream)).rejects.toThrow('does not decompress')
})
