/** Tests a single member that finds damaged data. It stops, or continues with the readable data if the operator allows that. */

import { cp, mkdir, readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Database } from '../../../src/disk/database.ts'
import { type EmbeddedServer, startServer } from '../../../src/entry/server.ts'
import { saveState } from '../../../src/replica/saving/save-state.ts'
import { bootstrapState } from '../../../src/replica/start/bootstrap.ts'
import { randomFrom } from '../../support/fence-rig.ts'
import { damageAtRandom, fingerprint, flipIn } from '../../support/random-damage.ts'
import { scratchDir } from '../../support/scratch.ts'
import { SEED } from '../../support/search.ts'

const KEYS = 200
const SEEDS = 12

interface Killed {
  readonly dataDir: string
  readonly clusterId: string
}

/** A data directory as a member leaves it that is killed after `KEYS` writes, half of them in a checkpoint. */
async function killed(): Promise<Killed> {
  const folder = await scratchDir()
  const live = join(folder, 'live')
  const dataDir = join(folder, 'killed')
  for (const half of [0, 1]) {
    await using server = await startServer({ dataDir: live })
    const client = server.client()
    for (let key = half; key < KEYS; key += 2) await client.set(`/d${key % 10}/${key}`, `value ${key}`)
    if (half === 0) continue
    await cp(live, dataDir, { recursive: true })
    return { dataDir, clusterId: server.clusterId }
  }
  throw new Error('two halves were written')
}

async function startOn(dataDir: string, damagedData: 'stop' | 'use', forceNewCluster = false): Promise<EmbeddedServer> {
  const server = await startServer({ dataDir, damagedData, forceNewCluster })
  onTestFinished(() => server.stop())
  return server
}

/** How many keys there are; none may have another value than it was given. */
async function countKeys(server: EmbeddedServer): Promise<number> {
  const { node } = await server.client().get('/', { recursive: true })
  const leaves = (node.nodes ?? []).flatMap(({ nodes }) => nodes ?? [])
  for (const { key, value } of leaves) expect(value).toBe(`value ${key?.split('/')[2]}`)
  return leaves.length
}

/** Changes one bit among the last writes, which only the log holds. */
function damageLastWrites(dataDir: string): Promise<string> {
  return flipIn(dataDir, 'last segment', 'value 101')
}

test('a flipped bit stops startup and names the file, and --damaged-data=use loses at most one write', async () => {
  const { dataDir, clusterId } = await killed()
  const path = await damageLastWrites(dataDir)
  const before = await fingerprint(dataDir)
  const sentence = new RegExp(
    `may be missing: ${path}: .*Restore a backup.*is not a backup.* or start it with --damaged-data=use`,
  )
  await expect(startOn(dataDir, 'stop')).rejects.toMatchObject({
    code: 'MUSTER_DATA_DAMAGED',
    message: expect.stringMatching(sentence),
  })
  expect(await fingerprint(dataDir)).toEqual(before)

  const server = await startOn(dataDir, 'use')
  expect(await countKeys(server)).toBeGreaterThanOrEqual(KEYS - 1)
  expect(server.clusterId).not.toBe(clusterId)
  await server.client().set('/d0/0', 'value 0')
  await server.stop()
  const [kept = ''] = await readdir(join(dataDir, 'damaged'))
  const aside = await scratchDir()
  await cp(join(dataDir, 'damaged', kept), join(aside, 'db'), { recursive: true })
  expect(await fingerprint(aside)).toEqual(before)
  const again = await startOn(dataDir, 'stop')
  expect(await countKeys(again)).toBeGreaterThanOrEqual(KEYS - 1)
  expect(again.clusterId).toBe(server.clusterId)
})

test('the next start recovers from a crash while the salvaged database was being swapped in', async () => {
  const { dataDir } = await killed()
  await damageLastWrites(dataDir)
  await (await startOn(dataDir, 'use')).stop()
  const [kept = ''] = await readdir(join(dataDir, 'damaged'))
  for (const isMoved of [false, true]) {
    await mkdir(join(dataDir, 'salvaged'))
    await rename(join(dataDir, 'db'), join(dataDir, 'salvaged', 'db'))
    if (!isMoved) await cp(join(dataDir, 'damaged', kept), join(dataDir, 'db'), { recursive: true })
    const server = await startOn(dataDir, 'stop')
    expect(await countKeys(server)).toBeGreaterThanOrEqual(KEYS - 1)
    await server.stop()
  }
})

test('a missing database is not treated as a first start, unless --damaged-data=use is set', async () => {
  const { dataDir, clusterId } = await killed()
  await rm(join(dataDir, 'db'), { recursive: true })
  await expect(startOn(dataDir, 'stop')).rejects.toMatchObject({ code: 'MUSTER_ALREADY_BOOTSTRAPPED' })
  const server = await startOn(dataDir, 'use')
  expect(await countKeys(server)).toBe(0)
  expect(server.clusterId).not.toBe(clusterId)
})

test('a damaged member of a larger cluster starts alone only if --force-new-cluster is also set', async () => {
  const dataDir = await scratchDir()
  const names = ['default', 'b'].map((name, at) => ({ name, peerUrls: [`http://127.0.0.1:${at + 1}`] }))
  const disk = await Database.open(dataDir)
  await disk.load()
  await saveState(disk, bootstrapState(names, 'default', 'test', {}))
  await disk.close()
  await rm(join(dataDir, 'db', 'store', 'wal', 'SYNCED'))
  await expect(startOn(dataDir, 'use')).rejects.toThrow(/start it with --damaged-data=rejoin/)
  const server = await startOn(dataDir, 'use', true)
  expect(await server.client().members.list()).toHaveLength(1)
})

test(`random damage (${SEEDS} runs from TEST_SEED=${SEED}) is harmless or reported, and never yields wrong values`, async () => {
  const { dataDir } = await killed()
  for (let seed = SEED; seed < SEED + SEEDS; seed++) {
    const copy = `${dataDir}-${seed}`
    await cp(dataDir, copy, { recursive: true })
    const what = await damageAtRandom(copy, randomFrom(seed))
    const sound = await startOn(copy, 'stop').catch((error: { readonly code?: string }) => {
      expect(error.code, what).toMatch(/^MUSTER_(DATA_DAMAGED|ALREADY_BOOTSTRAPPED)$/)
    })
    if (sound !== undefined) expect(await countKeys(sound), what).toBe(KEYS)
    else await countKeys(await startOn(copy, 'use'))
  }
}, 120_000)
