/** Tests reverting by path. A path may replace an index only if it identifies the last change under that path. */
import { expect, test } from 'vitest'
import { checkRevertPath } from '../../../src/agents/apply/revert-path.ts'
import { newestChange } from '../../../src/client/keys/newest-change.ts'
import { startChanges } from '../../support/changes-rig.ts'
import { put } from '../../support/documents.ts'
import { startWithUsersOn } from '../../support/users-on.ts'

const OUTSIDE = 'warns: that change also changed /app/x, which is outside /app/db'
const check = async (client, path) =>
  checkRevertPath(client, path, await newestChange(client, path), (sentence) => expect.fail(`warns: ${sentence}`))

test.for([
  ['a transaction that also changed other paths', (client) => put(client, 'db: {host: c}\nx: 2'), OUTSIDE],
  [
    'a transaction that also changed the type of another key',
    (client) => put(client, 'db: {host: c}\nx: "1"'),
    OUTSIDE,
  ],
  ['the removal of a parent directory', (client) => client.delete('/app', { recursive: true }), OUTSIDE],
  ['a TTL change', (client) => client.set('/app/db/port', '2', { ttl: 60 }), '/app/db/port got a TTL'],
  ['a type change', (client) => put(client, 'db: {port: "1"}'), '/app/db/port got another type'],
])('reverting by path after %s warns the user or requires an index', async ([, change, reason]) => {
  const { client } = await startChanges()
  await put(client, 'db: {host: a, port: 1}\nx: 1')
  await put(client, 'db: {host: b}')
  await change(client)
  await expect(check(client, '/app/db')).rejects.toThrow(reason)
})

test('does not mistake the change before a purged change for the latest one', async () => {
  const { client } = await startChanges()
  await client.set('/app/host', 'a')
  await client.set('/app/password', 'b')
  const history = client.history.bind(client)
  client.history = async (path) => {
    const page = await history(path)
    return { ...page, events: page.events.filter(({ node }) => node.key !== '/app/password') }
  }
  await expect(check(client, '/app')).rejects.toThrow('/app/password had a change that the history does not show')
})

test('parent directories, shape keys, changes outside the path and TTL keys do not make a revert ambiguous', async () => {
  const { client } = await startChanges()
  await put(client, 'db: {host: a}')
  await check(client, '/app/db/host')
  await put(client, 'db: {port: 1}')
  await put(client, 'x: 1')
  await client.set('/app/db/leader', 'a', { ttl: 60 })
  await client.set('/app/db/host', 'a')
  await expect(check(client, '/app/db')).resolves.toBeUndefined()
})

test('permission on a single key is enough to revert it by path', async () => {
  const client = (await startWithUsersOn(['/app/a'])).as('al:a')
  await client.set('/app/a', '1')
  await expect(check(client, '/app/a')).resolves.toBeUndefined()
})
