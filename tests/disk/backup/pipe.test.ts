/** Tests saving a snapshot to a pipe. The reader receives a complete snapshot only if the save succeeds. */
import { expect, test } from 'vitest'
import { writeSnapshot } from '../../../src/disk/backup/format.ts'
import { pipeSnapshot } from '../../../src/disk/backup/pipe.ts'
import { savedSnapshot } from '../../support/saved-snapshot.ts'
import { command } from '../../support/store-rig.ts'

async function* inPieces(all: Buffer): AsyncGenerator<Buffer> {
  for (let at = 0; at < all.length; at += 50) yield all.subarray(at, at + 50)
}

/** @param room how many pieces the reader takes before it fails. */
async function delivered(bytes: AsyncIterable<Buffer>, room = Number.POSITIVE_INFINITY) {
  const got: Buffer[] = []
  const write = async (piece: Buffer): Promise<void> => {
    if (got.length >= room) throw new Error('no space')
    got.push(piece)
  }
  const outlet = { write, finish: async () => {}, close: async () => {} }
  const outcome = await pipeSnapshot({ output: outlet, bytes, onBytes: () => {} }).catch((error: unknown) => error)
  return { outcome, got: Buffer.concat(got) }
}

const { bytes } = await savedSnapshot((rig) => rig.do(command.set('/a', 'one')))

test('writes every byte of a valid snapshot to the pipe', async () => {
  expect(await delivered(inPieces(bytes))).toMatchObject({ outcome: { bytes: bytes.length }, got: bytes })
})

test('withholds the end of a snapshot whose checksum is correct but whose rows are invalid', async () => {
  const head = { takenAt: '2026-11-21T17:25:00Z', version: '', clusterId: '', member: '', index: 1, clockMs: 1 }
  const pieces: Buffer[] = []
  for await (const piece of writeSnapshot(head, inPieces(Buffer.from('MSNP\x01')))) pieces.push(piece)
  const sent = Buffer.concat(pieces)
  const { outcome, got } = await delivered(inPieces(sent))
  expect(outcome).toMatchObject({ code: 'MUSTER_BACKUP_DAMAGED' })
  expect(got.length).toBeLessThan(sent.length)
})

test('reports a write error at any position as that error, not as snapshot damage', async () => {
  for (let room = 0; room < bytes.length / 50; room += 1) {
    expect((await delivered(inPieces(bytes), room)).outcome).toEqual(new Error('no space'))
  }
})
