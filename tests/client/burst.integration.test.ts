/** Tests that a view follows a burst of changes over one stream, without re-reading its tree. The benchmark measures the latency. */

import { expect, onTestFinished, test } from 'vitest'
import { MusterClient } from '../../src/entry/client.ts'
import { startServer } from '../../src/entry/server.ts'
import { sized } from '../support/search.ts'

const ROUNDS = sized(2, 10)

test(`follow() applies ${ROUNDS} transactions of 10,000 changes atomically, without re-reading the tree`, async () => {
  const server = await startServer()
  onTestFinished(() => server.stop())
  await using writer = new MusterClient({ endpoints: [server.url] })
  const targets: string[] = []
  await using reader = new MusterClient({
    endpoints: [server.url],
    leaderLookMs: 0,
    hooks: { request: ({ target }) => targets.push(target) },
  })
  const views = reader.follow('/s')
  await views.next()
  const sizes: number[] = []
  const following = (async () => {
    for await (const { nodes } of views) if (sizes.push(nodes.size - 1) && nodes.size > ROUNDS * 10_000) return
  })()
  for (let round = 0; round < ROUNDS; round++) {
    await writer.txn({
      changes: Array.from({ length: 10_000 }, (_, at) => ({ action: 'set', key: `/s/${round}-${at}`, value: 'up' })),
    })
  }
  await following
  expect(sizes.filter((size) => size % 10_000 !== 0)).toEqual([])
  expect(targets.map((target) => target.split('?')[0])).toEqual(['/v2/keys/s', '/muster/v1/events'])
})
