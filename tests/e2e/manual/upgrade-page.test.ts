/**
 * Verifies docs/upgrade.md: members are restarted one at a time without affecting clients of the other members, and the export allows a
 * rollback.
 */
import { expect, test } from 'vitest'
import { startMachines } from '../../support/muster-machines.ts'
import { commandBlocks } from '../../support/page-blocks.ts'

test('the commands in upgrade.md restart each member without failed writes, and roll back from the export', async () => {
  const blocks = commandBlocks('docs/upgrade.md').map(({ commands }) => commands)
  expect(blocks, 'run the new block here').toHaveLength(3)
  const [before = '', restart = '', back = ''] = blocks
  const [a, b, c, d] = await startMachines(['a', 'b', 'c', 'd'], ['a', 'b', 'c'])
  if (a === undefined || b === undefined || c === undefined || d === undefined) throw new Error('four were planned')
  expect((await fetch(`${a.url}/v2/keys/saved?value=1`, { method: 'PUT' })).status).toBe(201)
  expect(await a.run(before)).toMatch(/^cluster .*, healthy$/m)

  for (const machine of [a, b, c]) {
    const other = machine === c ? a : c
    const restarting = { isOver: false }
    const writes = (async () => {
      const statuses = new Set<number>()
      while (!restarting.isOver) {
        const { status } = await fetch(`${other.url}/v2/keys/k`, {
          method: 'PUT',
          body: new URLSearchParams({ value: 'v' }),
        })
        statuses.add(status)
      }
      return statuses
    })()
    try {
      expect(await machine.run(restart)).toMatch(/^cluster .*, healthy$/m)
    } finally {
      restarting.isOver = true
    }
    expect([...(await writes)].filter((status) => status !== 200 && status !== 201)).toEqual([])
  }

  await d.run('sed -i /INITIAL_CLUSTER/d /etc/default/musterd; systemctl start musterd')
  await a.run(back)
  expect((await fetch(`${d.url}/v2/keys/saved`)).status).toBe(200)
  expect((await fetch(`${d.url}/v2/keys/k`)).status).toBe(404)
})
