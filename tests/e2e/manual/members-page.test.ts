/**
 * Verifies docs/members.md: a member is added, promoted to voter and removed, and one of three members continues alone after the others are
 * lost.
 */
import { expect, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { startMachines } from '../../support/muster-machines.ts'
import { commandBlocks } from '../../support/page-blocks.ts'

const ID = /\b8211f1d0f64f3269\b/

test('the commands in members.md add, promote and remove a member, and recover from quorum loss', async () => {
  const blocks = commandBlocks('docs/members.md').map(({ commands }) => commands)
  // pages.test.ts runs the last, with a discovery token.
  expect(blocks, 'run the new block here').toHaveLength(6)
  const [add = '', begin = '', promote = '', remove = '', alone = ''] = blocks
  const [a, b, c, d] = await startMachines(['a', 'b', 'c', 'd'], ['a', 'b', 'c'])
  if (a === undefined || b === undefined || c === undefined || d === undefined) throw new Error('four were planned')

  const added = await a.run(add)
  const id = / with ID (\w+) /.exec(added)?.[1] ?? ''
  const list = /^ETCD_INITIAL_CLUSTER="(.*)"$/m.exec(added)?.[1]?.split(',').toSorted()
  const member = await d.start(begin)
  const given = /--initial-cluster (\S+)/.exec(begin)?.[1]?.split(',') ?? []
  expect(list?.map((each) => each.split('=')[0])).toEqual(given.map((each) => each.split('=')[0]))
  expect(await a.run(promote.replace(ID, id))).toBe(`Member ${id} votes\n`)
  await member.untilOutput(/^musterd is ready: /m)
  expect(await a.run(remove.replace(ID, id))).toContain(`${id}: name=d `)
  expect(await member.exited).toEqual({ code: 0, signal: null })

  expect((await fetch(`${a.url}/v2/keys/k?value=1`, { method: 'PUT' })).status).toBe(201)
  const clusterId = (await fetch(`${a.url}/version`)).headers.get('x-etcd-cluster-id')
  await eventually('the key to be on c', async () => (await fetch(`${c.url}/v2/keys/k`)).ok)
  await a.run('systemctl stop musterd')
  await b.run('systemctl stop musterd')
  await c.run(alone)
  const answer = await fetch(`${c.url}/v2/keys/k?value=2`, { method: 'PUT' })
  expect(answer.status).toBe(200)
  expect(answer.headers.get('x-etcd-cluster-id')).not.toBe(clusterId)
  expect(await c.run('muster status')).toMatch(/, healthy$/m)
})
