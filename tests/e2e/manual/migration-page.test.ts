/**
 * Verifies `docs/migration.md`: its commands, run in order, migrate three real etcd members to muster, back to etcd, and to muster again.
 * No write that was acknowledged during the migration to muster is lost.
 */
import { existsSync } from 'node:fs'
import { expect, test } from 'vitest'
import { isEtcdInstalled } from '../../support/etcd.ts'
import { AcknowledgedWrites } from '../../support/etcd-cluster.ts'
import { ETCD_UNIT, type Machine, startEtcdMachines } from '../../support/etcd-machines.ts'
import { eventually } from '../../support/eventually.ts'
import { commandBlocks } from '../../support/page-blocks.ts'

const BLOCKS = commandBlocks('docs/migration.md').map(({ commands }) => commands)
/** The cluster changes its program three times. */
const MS_MAX = 300_000

async function serves({ url, name }: Machine): Promise<void> {
  await eventually(`${name} to serve`, async () => (await fetch(`${url}/health`)).ok, 60_000)
}

async function put({ url }: Machine, key: string): Promise<void> {
  expect((await fetch(`${url}/v2/keys${key}?value=1`, { method: 'PUT' })).status).toBe(201)
}

async function statusOf({ url }: Machine, key: string): Promise<number> {
  return (await fetch(`${url}/v2/keys${key}?quorum=true`)).status
}

async function expectAll({ url }: Machine, acknowledged: ReadonlyMap<string, number>): Promise<void> {
  for (const [path, index] of acknowledged) {
    const { node } = (await (await fetch(`${url}/v2/keys${path}`)).json()) as { node: { modifiedIndex: number } }
    // A last write without an answer may have been made too.
    expect(node.modifiedIndex, path).toBeGreaterThanOrEqual(index)
  }
}

test.skipIf(!isEtcdInstalled() || !existsSync(ETCD_UNIT))(
  "migration.md moves three etcd members to muster, back, and to muster again (skipped without Debian's etcd)",
  async () => {
    // debian-service.test.ts runs the last.
    expect(BLOCKS, 'run the new block here').toHaveLength(11)
    const [api3 = '', replace = '', restart = '', look = '', ...later] = BLOCKS
    const [save = '', stop = '', undo = '', bring = '', again = '', clean = ''] = later
    const machines = await startEtcdMachines()
    const [one, two, three] = machines as [Machine, Machine, Machine]
    await Promise.all(machines.map(serves))
    expect(await one.run(api3)).toBe('')
    for (const machine of machines) await machine.run(replace)
    const writes = new AcknowledgedWrites([two.url, three.url], 8)
    await eventually('some hundred writes', () => [...writes.indexes.values()].some((index) => index > 500))

    await one.run(restart)
    await eventually('the first to wait', async () => (await one.log()).includes('it waits for others'))
    // The other two are a majority of etcds.
    await put(three, '/meanwhile')
    await two.run(restart)
    await Promise.all([one, two].map(serves))
    await put(one, '/newer')
    await three.run(restart)
    await serves(three)
    await writes.end()
    expect(await one.run(look)).toMatch(/^cluster \w+, leader infra\d, term \d+, index [\d,]+, healthy$/m)
    for (const machine of machines) await expectAll(machine, writes.indexes)
    expect(await statusOf(one, '/meanwhile')).toBe(200)

    await one.run(save)
    for (const machine of machines) await machine.run(stop)
    for (const machine of machines) await machine.run(undo)
    await Promise.all(machines.map(serves))
    expect(await statusOf(one, '/newer')).toBe(404)
    await one.run(bring)
    expect(await statusOf(one, '/newer')).toBe(200)

    for (const machine of machines) for (const step of [again, replace, restart]) await machine.run(step)
    await Promise.all(machines.map(serves))
    expect(await statusOf(one, '/newer')).toBe(200)

    for (const machine of machines) {
      await machine.run(clean)
      expect(existsSync(`${machine.folder}/var/lib/etcd/default/member`)).toBe(false)
    }
    await two.run(restart)
    await serves(two)
    expect(await statusOf(two, '/newer')).toBe(200)
  },
  MS_MAX,
)
