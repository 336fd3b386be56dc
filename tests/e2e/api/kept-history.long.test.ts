/** Tests that an earlier change to a key without a TTL can still be read and reverted after a million writes of keys with a TTL. */
import { expect, test } from 'vitest'
import { MusterClient } from '../../../src/client/client.ts'
import { clusterOfFile } from '../../support/cluster.ts'

const cluster = clusterOfFile({ members: 1 })

test('a change to a permanent key can be read and reverted after a million TTL writes and a crash', async () => {
  await using client = new MusterClient({ endpoints: cluster().urls, timeoutMs: 60_000 })
  await client.set('/app/limit', '50')
  const { index } = await client.set('/app/limit', '80')
  const changes = Array.from(
    { length: 5000 },
    (_, at) => ({ action: 'set', key: `/services/${at}`, value: 'up', ttl: 600 }) as const,
  )
  for (let round = 0; round < 200; round++) await client.txn({ changes })
  const member = await cluster().leader()
  await member.kill()
  await member.start()
  await expect(client.poll('/app/limit', { waitIndex: index })).rejects.toMatchObject({ code: 401 })
  expect((await client.history('/app')).events.map(({ node }) => node.value)).toEqual(['80', '50'])
  await client.revert(index)
  expect((await client.get('/app/limit')).value).toBe('50')
})
