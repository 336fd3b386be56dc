/** Tests saving and pruning in a snapshot directory. The newest snapshots are kept, and unrelated files are left alone. */
import { readdir, readFile, utimes, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { readSnapshotHeader } from '../../../src/disk/backup/contents.ts'
import { newestSnapshotMs, prune, snapshotName } from '../../../src/disk/backup/folder.ts'
import { lastSnapshotMs } from '../../../src/disk/backup/last-snapshot.ts'
import { saveSnapshotFile } from '../../../src/disk/backup/save.ts'
import { savedSnapshot } from '../../support/saved-snapshot.ts'
import { scratchDir } from '../../support/scratch.ts'
import { command } from '../../support/store-rig.ts'

const NOW_MS = Date.UTC(2026, 10, 21, 17, 25)
const HOUR_MS = 3_600_000

test('prunes the oldest snapshots and stale .part files, and keeps unrelated files', async () => {
  const folder = await scratchDir()
  expect(await newestSnapshotMs(folder)).toBe(0)
  const names = [3, 2, 1, 0].map((hours) => snapshotName(NOW_MS - hours * HOUR_MS))
  const others = ['muster.snap', 'notes.txt', `${snapshotName(NOW_MS)}.part`]
  const left = `${snapshotName(NOW_MS - 5 * HOUR_MS)}.part`
  for (const name of [...names, ...others, left]) await writeFile(join(folder, name), '')
  await utimes(join(folder, others[2] ?? ''), NOW_MS / 1000, NOW_MS / 1000)
  await utimes(join(folder, left), 0, 0)
  expect(await newestSnapshotMs(folder)).toBe(NOW_MS)
  expect([...(await prune(folder, 2, NOW_MS))].sort()).toEqual(names.slice(0, 2))
  expect((await readdir(folder)).sort()).toEqual([...names.slice(2), ...others].sort())
})

test('a snapshot file gets its final name only when it is complete', async () => {
  const folder = await scratchDir()
  const { bytes } = await savedSnapshot((rig) => rig.do(command.set('/a', 'one')))
  async function* cut(): AsyncGenerator<Buffer> {
    yield bytes.subarray(0, -1)
  }
  const saving = { file: join(folder, 'x.snap'), signal: new AbortController().signal, onBytes: () => {} }
  await writeFile(saving.file, 'the one before')
  await expect(saveSnapshotFile({ ...saving, bytes: cut() })).rejects.toMatchObject({ code: 'MUSTER_BACKUP_DAMAGED' })
  expect(await readdir(folder)).toEqual(['x.snap'])
  async function* whole(): AsyncGenerator<Buffer> {
    yield bytes
  }
  expect((await saveSnapshotFile({ ...saving, bytes: whole() })).store.tree.find('/a')?.value).toBe('one')
  await expect(saveSnapshotFile({ ...saving, signal: AbortSignal.abort(), bytes: whole() })).rejects.toThrow()
  expect((await readdir(folder)).sort()).toEqual(['x.former.snap', 'x.snap'])
  expect(await readFile(join(folder, 'x.former.snap'), 'utf8')).toBe('the one before')
})

test('renames an existing snapshot instead of overwriting it if the new one is from a different cluster history', async () => {
  const folder = await scratchDir()
  const saving = { file: join(folder, 'x.snap'), signal: new AbortController().signal, onBytes: () => {} }
  const reasons: string[] = []
  for (const head of [
    { index: 5, founding: 'a' },
    { index: 6, founding: 'a' },
    { index: 7, founding: 'b' },
    { index: 2, founding: 'b' },
    { index: 8, founding: 'b', clusterId: 'c2' },
  ]) {
    const { bytes } = await savedSnapshot(() => {}, head)
    await saveSnapshotFile({
      ...saving,
      bytes: Readable.from([bytes]),
      onFormerCopyKept: ({ why }) => reasons.push(why),
    })
  }
  expect(reasons.join()).toMatch(/^the cluster was founded again.*,the index went back.*,the cluster id changed/)
  const kept = await Promise.all(
    (await readdir(folder)).map(async (name) => [name, (await readSnapshotHeader(join(folder, name))).index]),
  )
  expect(Object.fromEntries(kept)).toEqual({
    'x.former.snap': 6,
    'x.former-2.snap': 7,
    'x.former-3.snap': 2,
    'x.snap': 8,
  })
})

test('ignores a last-snapshot record that is malformed or belongs to another cluster', () => {
  const note = JSON.stringify({ clusterId: 'c1', takenAt: new Date(NOW_MS).toISOString(), index: 1 })
  expect(lastSnapshotMs(note, 'c1')).toBe(NOW_MS)
  for (const text of [undefined, '', 'null', '7', '{"clusterId":"c1"}', '{"clusterId":"c1","takenAt":{}}']) {
    expect(lastSnapshotMs(text, 'c1')).toBe(0)
  }
  expect(lastSnapshotMs(note, 'c2')).toBe(0)
})
