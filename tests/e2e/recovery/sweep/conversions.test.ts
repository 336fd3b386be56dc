/**
 * Tests that when any single file operation fails during a data migration, save or restore, nothing is lost and the next attempt succeeds.
 */
import { existsSync } from 'node:fs'
import { cp, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { readContents } from '../../../../src/disk/backup/contents.ts'
import { startServer } from '../../../../src/entry/server.ts'
import { NODE, ROOT } from '../../../support/child.ts'
import { MUSTER } from '../../../support/commands.ts'
import { valuesOf } from '../../../support/data-damage.ts'
import { useRealHashes } from '../../../support/hashes.ts'
import { scratchDir, startChild } from '../../../support/scratch.ts'
import { sized } from '../../../support/search.ts'
import { keysIn, planLone, putAll, serves } from './lone.ts'
import { SWEEP_MS_MAX, sweep } from './sweep.ts'

vi.setConfig({ testTimeout: SWEEP_MS_MAX })

useRealHashes()

const login = 'root:root-secret'

/** Each rewrites a data directory during a start. The gate sweeps the first, and the search all. */
const CONVERSIONS = [
  ['a migration from format 2', 'old-data/format-2/alone/data', { login }],
  ['a migration from format 1', 'old-data/format-1/alone/data', { login }],
  ['a takeover from etcd', 'disk/etcd/etcd-3.4', { login: 'root:secret' }],
  ['--force-new-cluster', 'old-data/format-3/of-three/data', { login, forceNewCluster: true }],
] as const

test.for(sized(CONVERSIONS.slice(0, 1), CONVERSIONS))(
  'no key is lost when a file operation fails during: %s',
  async ([, fixture, options]) => {
    const { dataDir, start } = await planLone(options.forceNewCluster ? ['--force-new-cluster'] : [])
    const original = join(ROOT, 'tests', fixture)
    await cp(original, dataDir, { recursive: true })
    const keys = await keysIn(dataDir, options)
    expect(Object.keys(keys).length).toBeGreaterThan(3)
    await sweep(async (fault) => {
      fault.arm()
      const child = await start(fault, original)
      await serves(child, fault)
      await child.end()
      expect(await keysIn(dataDir, options)).toEqual(keys)
      expect((await readdir(join(dataDir, 'db'))).filter((name) => /store\.new|locking/.test(name))).toEqual([])
    })
  },
)

test('snapshot save and restore lose no key when a file operation fails', async () => {
  const [saves, restores] = [await scratchDir(), await scratchDir()]
  const [file, dataDir] = [join(saves, 'backup'), join(restores, 'data')]
  await using server = await startServer({ dataDir: await scratchDir() })
  const keys = await putAll(server.url, 'keys', 100)
  await sweep(async (fault) => {
    fault.arm()
    await fault.start(saves, [MUSTER, '--endpoints', server.url, 'snapshot', 'save', file]).exited
    // The new file, or the one from the run before.
    expect(Object.fromEntries(valuesOf((await readContents(file)).store))).toMatchObject(keys)
  })
  const restore = [MUSTER, 'snapshot', 'restore', file, '--data-dir', dataDir]
  await sweep(async (fault) => {
    await rm(dataDir, { recursive: true, force: true })
    fault.arm()
    const { code } = await fault.start(restores, restore).exited
    if (code !== 0 && !existsSync(join(dataDir, 'db'))) await startChild(NODE, restore).exited
    expect(await keysIn(dataDir)).toEqual(keys)
  })
})
