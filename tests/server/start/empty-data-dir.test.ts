/** Tests that startup reports an unexpectedly empty data directory, with the probable cause. */
import { mkdir, rename } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { startServer } from '../../../src/entry/server.ts'
import { freePort } from '../../support/free-port.ts'
import { scratchDir } from '../../support/scratch.ts'

test.each(['store\r', '"store"', 'store '])(
  'refuses to start with an empty data directory when the similarly named %j holds data',
  async (name) => {
    const folder = await scratchDir()
    const dataDir = join(folder, 'store')
    const server = await startServer({ dataDir })
    await server.client().set('/a', '1')
    await server.stop()
    await rename(dataDir, join(folder, name))
    await expect(startServer({ dataDir })).rejects.toMatchObject({
      code: 'MUSTER_DATA_DIR_UNUSABLE',
      message: expect.stringContaining(`it holds nothing, and "${name}" beside it holds data`),
    })
    await rename(join(folder, name), dataDir)
    const again = await startServer({ dataDir })
    expect((await again.client().get('/a')).value).toBe('1')
    await again.stop()
  },
)

test('ignores sibling folders that hold no data or have a different name', async () => {
  const folder = await scratchDir()
  await mkdir(join(folder, 'store '))
  await mkdir(join(folder, 'store2', 'db'), { recursive: true })
  await (await startServer({ dataDir: join(folder, 'store') })).stop()
})

test('the error for a failed join names the empty data directory', async () => {
  const dataDir = join(await scratchDir(), 'typo')
  const [own, other] = [`http://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`]
  const options = { dataDir, initialClusterState: 'existing', initialCluster: { default: own, b: other } }
  await expect(startServer(options)).rejects.toMatchObject({
    code: 'MUSTER_JOIN_FAILED',
    message: expect.stringMatching(
      /^cannot fetch cluster info from peer urls: .*"\S+\/typo" holds no data: if this member has run before/,
    ),
  })
})
