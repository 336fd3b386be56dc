/** Tests the snapshot file format. Reading a file returns exactly the saved state, or fails with an error. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { readContents, type SnapshotContents, summarize } from '../../../src/disk/backup/contents.ts'
import { readSnapshot } from '../../../src/disk/backup/format.ts'
import { savedSnapshot } from '../../support/saved-snapshot.ts'
import { scratchDir } from '../../support/scratch.ts'
import { command, type StoreRig } from '../../support/store-rig.ts'

const fill = (rig: StoreRig): void => {
  rig.do(command.set('/a/b', 'one'))
  rig.do(command.set('/_h/c', 'two'))
}

/** What came of reading these bytes: the state, or the code of the error. */
async function read(bytes: Buffer): Promise<SnapshotContents | string> {
  const file = join(await scratchDir(), 'x.snap')
  await writeFile(file, bytes)
  return readContents(file).catch((error: { readonly code: string }) => error.code)
}

test('a snapshot round-trips the keys, their indexes and the watch history, and is compressed', async () => {
  const { rig, bytes } = await savedSnapshot((filled) => {
    fill(filled)
    // More than a block, and more than one of them.
    for (let at = 0; at < 3000; at += 1) filled.do(command.set(`/many/${at}`, 'v'.repeat(300)))
    filled.do(command.set('/large', 'x'.repeat(1_000_000)))
  })
  const contents = await read(bytes)
  if (typeof contents === 'string') throw new Error(contents)
  expect(contents.store.digest()).toBe(rig.store.digest())
  expect(contents.store.history.length).toBe(rig.store.history.length)
  expect(summarize(contents.store)).toMatchObject({ keys: 3003, directories: 3, users: 0, auth: false })
  expect(bytes.length).toBeLessThan(300_000)
})

test('detects any changed, missing or extra byte', async () => {
  const { bytes } = await savedSnapshot(fill)
  const firstLine = bytes.indexOf(0x0a)
  async function* inPieces(all: Buffer): AsyncGenerator<Buffer> {
    for (let at = 0; at < all.length; at += 100) yield all.subarray(at, at + 100)
  }
  const codeOf = async (changed: Buffer): Promise<string> => {
    try {
      for await (const _ of (await readSnapshot('x', inPieces(changed))).chunks());
      return 'whole'
    } catch (error) {
      return (error as { readonly code: string }).code
    }
  }
  expect(await codeOf(bytes)).toBe('whole')
  for (let at = 0; at < bytes.length; at += 1) {
    const changed = Buffer.from(bytes)
    changed[at] = (bytes[at] as number) ^ (1 << (at % 8))
    const code = await codeOf(changed)
    // Of the number of the format one change makes another number.
    if (at < firstLine) expect(code).toMatch(/^MUSTER_BACKUP_(DAMAGED|NEWER)$/)
    else expect(code, `byte ${at}`).toBe('MUSTER_BACKUP_DAMAGED')
    expect(await codeOf(bytes.subarray(0, at)), `the first ${at} bytes`).toBe('MUSTER_BACKUP_DAMAGED')
  }
  expect(await codeOf(Buffer.concat([bytes, Buffer.from('\n')]))).toBe('MUSTER_BACKUP_DAMAGED')
  expect(bytes.toString('latin1')).toContain('muster snapshot 1\n{"takenAt":"2026-11-21T17:25:00.000Z"')
})

test('reports a newer format as MUSTER_BACKUP_NEWER, and a non-snapshot file as damaged', async () => {
  const { bytes } = await savedSnapshot(fill)
  const newer = Buffer.concat([Buffer.from('muster snapshot 2'), bytes.subarray(bytes.indexOf(0x0a))])
  expect(await read(newer)).toBe('MUSTER_BACKUP_NEWER')
  expect(await read(Buffer.from('{"muster":"export","version":1}\n'))).toBe('MUSTER_BACKUP_DAMAGED')
  expect(await read(Buffer.alloc(200_000, 'x'))).toBe('MUSTER_BACKUP_DAMAGED')
  expect(await read(Buffer.alloc(0))).toBe('MUSTER_BACKUP_DAMAGED')
})
