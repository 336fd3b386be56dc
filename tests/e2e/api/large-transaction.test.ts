/**
 * Tests the largest allowed transaction. Each member applies it in one step. The benchmarks in `bench/` measure how long that takes; this
 * test does not.
 */
import { expect, test } from 'vitest'
import { MusterClient } from '../../../src/client/client.ts'
import { planThree, REJOIN, wipe } from '../../support/comebacks.ts'

test('a 10,000-change transaction commits via a follower, can be reverted, and replicates to a wiped member', async () => {
  // On a busy machine that step can outlast the usual timeout, and a new leader may lose the transaction.
  const { cluster, members, start } = await planThree({ args: [REJOIN, '--election-timeout=5000'] })
  await start()
  const [follower = members[0]] = await cluster.followers()
  await using client = new MusterClient({ endpoints: [follower.url] })
  await client.set('/first', 'x')
  const changes = Array.from(
    { length: 10_000 },
    (_, at) => ({ action: 'set', key: `/big/${at % 100}/${at}`, value: 'v'.repeat(900) }) as const,
  )
  const { index, events } = await client.txn({
    changes,
    conditions: changes.map(({ key }) => ({ key, prevExist: false })),
    note: 'big',
  })
  expect(events).toHaveLength(10_000)
  await client.revert(index)
  const root = await client.get('/')
  expect(root.node.nodes?.map(({ key }) => key)).toEqual(['/first'])
  await wipe(follower)
  await follower.start()
  await cluster.untilEqual()
  expect((await client.history('/big/7/7')).events.at(-1)).toMatchObject({
    author: '127.0.0.1',
    transaction: { note: 'big' },
  })
})
