/** Tests the responses, permission checks and input validation of `POST /muster/v1/renew`. */
import zlib, { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { replaceBuiltin } from '../../support/builtins.ts'
import { startChanges } from '../../support/changes-rig.ts'
import { startWithUsersOn } from '../../support/users-on.ts'

let onChecksum = (_value) => {}
replaceBuiltin(zlib, (real) => ({
  crc32(value, seed) {
    onChecksum(value)
    return real.crc32(value, seed)
  },
}))

test('renews each key independently, and returns a checksum or an error for each', async () => {
  const { client } = await startChanges()
  const app = client.namespace('/app')
  await app.set('/a', 'größe', { ttl: 5 })
  await app.mkdir('/dir', { ttl: 5 })
  const { index } = await app.set('/permanent', 'v')
  expect(await app.renew(['/missing', '/a', '/permanent', '/dir'], { ttl: 60 })).toEqual({
    index: index + 1,
    checksums: [null, crc32('größe'), null, -1],
    failed: [
      { key: '/missing', errorCode: 100, message: 'Key not found' },
      { key: '/permanent', errorCode: 101, message: 'The key has no TTL' },
    ],
  })
  const { nodes } = (await app.get('/', { sorted: true })).node
  expect(nodes.map(({ ttl }) => ttl)).toEqual([60, 60, undefined])
})

test('checksums a long value once even if its key is repeated, and yields to the event loop between values', async () => {
  const { client } = await startChanges({ limits: { sliceMsMax: 0 } })
  const values = ['a', 'b', 'c'].map((letter) => letter.repeat(200_000))
  const sums = values.map((value) => crc32(value))
  for (const [at, value] of values.entries()) await client.set(`/${at}`, value, { ttl: 50 })
  let steps = ''
  onChecksum = (value) => {
    if (!values.includes(value)) return
    steps += value[0]
    setImmediate(() => (steps += '-'))
  }
  const named = Array.from({ length: 30 }, (_, at) => at % 3)
  const keys = named.map((at) => `/${at}`)
  expect((await client.renew(keys, { ttl: 60 })).checksums).toEqual(named.map((at) => sums[at]))
  expect(steps).toMatch(/^a-b-c-?$/)
})

test('a renewal does not notify watchers', async () => {
  const { client } = await startChanges()
  const { index } = await client.set('/a', 'v', { ttl: 5 })
  await client.renew(['/a'], { ttl: 60 })
  await client.set('/a', 'w')
  for await (const seen of client.watch('/a', { from: index + 1 })) return expect(seen.event.node.value).toBe('w')
})

test('a key without write permission is not renewed, leaks nothing and does not block the other keys', async () => {
  const member = await startWithUsersOn(['/app/*'])
  const [al, root] = [member.as('al:a'), member.as('root:r')]
  for (const key of ['/secret', '/app/a']) await root.set(key, 'v', { ttl: 50 })
  const { checksums, failed } = await al.renew(['/secret', '/app/../secret', '/nothing', '/app/a'], { ttl: 500 })
  expect([checksums, failed.map(({ errorCode }) => errorCode)]).toEqual([
    [null, null, null, crc32('v')],
    [110, 110, 110],
  ])
  expect((await root.get('/secret')).node.ttl).toBeLessThanOrEqual(50)
  await expect(al.renew(['/secret'], { ttl: 1 })).rejects.toMatchObject({ status: 401, code: 110 })
  await expect(member.as('al:wrong').renew(['/app/a'], { ttl: 1 })).rejects.toMatchObject({ status: 401 })
})

test.for([
  [{ keys: ['/a'] }, /ttl/],
  [{ keys: ['/a'], ttl: 0 }, /ttl/],
  [{ keys: [], ttl: 5 }, /keys/],
  [{ keys: ['/a', ''], ttl: 5 }, /keys\[1\]/],
  [{ keys: Array(10_001).fill('/a'), ttl: 5 }, /10,?000/],
])('returns 400 and names the cause for invalid body %#', async ([body, cause]) => {
  const { post } = await startChanges()
  expect(await post('renew', body)).toMatchObject({ status: 400, body: { cause: expect.stringMatching(cause) } })
})
