/** Tests that pruning never deletes the last snapshot of a former cluster. */
import { readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { preserveEarlierClusterSnapshots, prune, snapshotName } from '../../../src/disk/backup/folder.ts'
import type { SnapshotHeader } from '../../../src/disk/backup/format.ts'
import { savedSnapshot } from '../../support/saved-snapshot.ts'
import { scratchDir } from '../../support/scratch.ts'

type Saved = Partial<SnapshotHeader> | 'damaged'

/** Saves one a second, as `--keep` does. Returns the ends of the names that are left, and the reasons that were given. */
async function afterSaving(keep: number, ...heads: readonly Saved[]) {
  const folder = await scratchDir()
  const said: string[] = []
  for (const [at, head] of heads.entries()) {
    const bytes = head === 'damaged' ? '' : (await savedSnapshot(() => {}, head)).bytes
    await writeFile(join(folder, snapshotName(at * 1000)), bytes)
    said.push(...(await preserveEarlierClusterSnapshots(folder)).map(({ why }) => why))
    await prune(folder, keep, at * 1000)
  }
  const left = (await readdir(folder)).sort().map((name) => name.replace(/^.*-0(\d)Z|\.snap$/g, '$1'))
  return { left: left.join(' '), said }
}

const at = (...indexes: readonly number[]): readonly Saved[] => indexes.map((index) => ({ index }))

test('keeps the configured number of snapshots of one cluster, even if some lack an incarnation id', async () => {
  const heads = [{ index: 1 }, { index: 1, founding: 'f' }, { index: 2 }, { index: 3, founding: 'f' }]
  expect(await afterSaving(2, ...heads)).toEqual({ left: '2 3', said: [] })
})

test.each([
  [{ clusterId: 'c2', founding: 'f' }, 'the cluster id changed from c1 to c2'],
  [{ founding: 'g' }, 'the cluster was founded again under the same id'],
  [{ index: 8, founding: 'f' }, 'the index went back from 9 to 8'],
])(
  "keeps the former cluster's last snapshot and reports it once when the header changes to %o",
  async (change, why) => {
    const [old, young] = [
      { index: 9, founding: 'f' },
      { index: 9, ...change },
    ]
    expect(await afterSaving(1, old, old, young, young, young)).toEqual({ left: '1.former 4', said: [why] })
  },
)

test("keeps the former cluster's last snapshot after the new cluster's index passes the old index", async () => {
  expect((await afterSaving(2, ...at(90, 100, 5, 150, 200, 250))).left).toBe('1.former 4 5')
})

test('keeps the last snapshot of each former cluster when the index goes back twice', async () => {
  expect((await afterSaving(1, ...at(100, 5, 6, 3, 4))).left).toBe('0.former 2.former 4')
})

test('detects a change of cluster across an unreadable snapshot file', async () => {
  expect((await afterSaving(2, ...at(100), 'damaged', ...at(5, 6, 7))).left).toBe('0.former 3 4')
})

test('keeps both a snapshot without an incarnation id and its predecessor when the incarnation then changes', async () => {
  const [old, young] = [{ founding: 'f' }, { founding: 'g' }]
  expect((await afterSaving(2, old, {}, young, young, young)).left).toBe('0.former 1.former 3 4')
})
