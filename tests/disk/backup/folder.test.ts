/** A folder of snapshots keeps the newest, and touches nothing that is not of it. */
import { readdir, utimes, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { newestMs, prune, snapshotName } from '../../../src/disk/backup/folder.ts'
import { lastSnapshotMs } from '../../../src/disk/backup/last-snapshot.ts'
import { saveTo } from '../../../src/disk/backup/save.ts'
import { savedSnapshot } from '../../support/saved-snapshot.ts'
import { scratchDir } from '../../support/scratch.ts'
import { command } from '../../support/store-rig.ts'

const NOW_MS = Date.UTC(2026, 10, 21, 17, 25)
const HOUR_MS = 3_600_000

test('the oldest go first, and so does what a killed save left an hour ago', async () => {
  const folder = await scratchDir()
  expect(await newestMs(folder)).toBe(0)
  const names = [3, 2, 1, 0].map((hours) => snapshotName(NOW_MS - hours * HOUR_MS))
  const others = ['muster.snap', 'notes.txt', `${snapshotName(NOW_MS)}.part`]
  const left = `${snapshotName(NOW_MS - 5 * HOUR_MS)}.part`
  for (const name of [...names, ...others, left]) await writeFile(join(folder, name), '')
  await utimes(join(folder, others[2] ?? ''), NOW_MS / 1000, NOW_MS / 1000)
  await utimes(join(folder, left), 0, 0)
  expect(await newestMs(folder)).toBe(NOW_MS)
  expect([...(await prune(folder, 2, NOW_MS))].sort()).toEqual(names.slice(0, 2))
  expect((await readdir(folder)).sort()).toEqual([...names.slice(2), ...others].sort())
})

test('a file has its name only when it is whole', async () => {
  const folder = await scratchDir()
  const { bytes } = await savedSnapshot((rig) => rig.do(command.set('/a', 'one')))
  async function* cut(): AsyncGenerator<Buffer> {
    yield bytes.subarray(0, -1)
  }
  const saving = { file: join(folder, 'x.snap'), signal: new AbortController().signal, onBytes: () => {} }
  await writeFile(saving.file, 'the one before')
  await expect(saveTo({ ...saving, bytes: cut() })).rejects.toMatchObject({ code: 'MUSTER_BACKUP_DAMAGED' })
  expect(await readdir(folder)).toEqual(['x.snap'])
  async function* whole(): AsyncGenerator<Buffer> {
    yield bytes
  }
  expect((await saveTo({ ...saving, bytes: whole() })).store.tree.find('/a')?.value).toBe('one')
  await expect(saveTo({ ...saving, signal: AbortSignal.abort(), bytes: whole() })).rejects.toThrow()
  expect(await readdir(folder)).toEqual(['x.snap'])
})

test('a note counts in the cluster that it names, whatever else somebody wrote there', () => {
  const note = JSON.stringify({ clusterId: 'c1', takenAt: new Date(NOW_MS).toISOString(), index: 1 })
  expect(lastSnapshotMs(note, 'c1')).toBe(NOW_MS)
  for (const text of [undefined, '', 'null', '7', '{"clusterId":"c1"}', '{"clusterId":"c1","takenAt":{}}']) {
    expect(lastSnapshotMs(text, 'c1')).toBe(0)
  }
  expect(lastSnapshotMs(note, 'c2')).toBe(0)
})
