/**
 * Tests that the last commands in `docs/migration.md` migrate Debian's etcd to the `musterd` service, keeping its data and its member name.
 */
import { existsSync } from 'node:fs'
import { hostname } from 'node:os'
import { expect, test } from 'vitest'
import { isEtcdInstalled } from '../../support/etcd.ts'
import { ETCD_UNIT, startEtcdMachine } from '../../support/etcd-machines.ts'
import { eventually } from '../../support/eventually.ts'
import { commandBlocks } from '../../support/page-blocks.ts'

test.skipIf(!isEtcdInstalled() || !existsSync(ETCD_UNIT))(
  "the musterd service takes over the data and name of Debian's etcd (skipped where that is not installed)",
  async () => {
    const recipe = commandBlocks('docs/migration.md').at(-1)
    const { url, run, log } = await startEtcdMachine()
    const get = async (path: string): Promise<unknown> => (await fetch(`${url}/v2${path}`)).json()
    await eventually('etcd to take a key', async () => (await fetch(`${url}/v2/keys/k?value=1`, { method: 'PUT' })).ok)
    const before = [await get('/keys/k'), await get('/members')]
    expect(before[1]).toMatchObject({ members: [{ name: hostname() }] })
    await run(recipe?.commands ?? 'false')
    await eventually('musterd to serve', async () => (await log()).includes('musterd is ready'))
    expect([await get('/keys/k'), await get('/members')]).toEqual(before)
  },
)
