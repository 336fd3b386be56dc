/**
 * Tests that permissions are checked for every key of a transaction, a stream, the history and a revert, and that the user is recorded as
 * the author.
 */

import { expect, test } from 'vitest'
import { sets } from '../../support/changes-rig.ts'
import { eventually } from '../../support/eventually.ts'
import { startWithUsersOn } from '../../support/users-on.ts'

test('a user limited to one prefix can use transactions, history and revert there, but nowhere else', async () => {
  const member = await startWithUsersOn(['/app/*'])
  const [al, root] = [member.as('al:a'), member.as('root:r')]
  const secret = await root.txn({ changes: sets({ '/secret': 'hush', '/app/a': '0' }) })
  const own = sets({ '/app/a': '1' })
  const refused = { status: 401, code: 110 }
  await expect(al.txn({ changes: [...own, ...sets({ '/secret': 'x' })] })).rejects.toMatchObject(refused)
  await expect(al.txn({ changes: own, conditions: [{ key: '/secret', prevValue: 'guess' }] })).rejects.toMatchObject(
    refused,
  )
  await expect(al.txn({ changes: own, conditions: [{ key: '/', unchangedSince: 1 }] })).rejects.toMatchObject(refused)
  await expect(al.txn({ changes: sets({ '/app/../secret': 'x' }) })).rejects.toMatchObject(refused)
  await expect(member.as('al:wrong').txn({ changes: own })).rejects.toMatchObject(refused)
  await expect(al.history('/secret')).rejects.toMatchObject(refused)
  await expect(al.watch('/secret', { from: 1 }).next()).rejects.toMatchObject(refused)
  await expect(al.planRevert(secret.index)).rejects.toMatchObject({
    ...refused,
    message: expect.not.stringContaining('secret'),
  })
  expect((await al.request('GET', '/muster/v1/events?key=/app/a&key=/secret')).status).toBe(401)

  const made = await al.txn({ changes: own, conditions: [{ key: '/app', unchangedSince: secret.index }] })
  await al.revert(made.index)
  await al.set('/app/a', '2')
  const { events } = await al.history('/app')
  expect(events.map(({ author, node }) => `${author} ${node.value}`)).toEqual(['al 2', 'al 0', 'al 1', 'root 0'])
})

test("permission on a directory's exact path does not allow deleting or reading its children", async () => {
  const member = await startWithUsersOn(['/app'])
  const al = member.as('al:a')
  await member.as('root:r').set('/app/a', 'hush')
  await expect(al.txn({ changes: [{ action: 'delete', key: '/app', recursive: true }] })).rejects.toMatchObject({
    status: 401,
  })
  expect((await al.history('/app')).events).toEqual([])
})

test('a stream ends with 401 when its permission is revoked', async () => {
  const member = await startWithUsersOn(['/app/*'])
  const root = member.as('root:r')
  const seen: string[] = []
  const watching = (async () => {
    for await (const one of member.as('al:a').watch('/app/a', { from: 1 }))
      if (one.kind === 'event') seen.push(one.event.node.value ?? '')
  })().catch((error: unknown) => error)
  await root.set('/app/a', 'open')
  await eventually('the first event', () => seen.length === 1)
  await root.request('DELETE', '/v2/auth/roles/part')
  await root.set('/app/a', 'hush')
  expect(await watching).toMatchObject({ status: 401 })
  expect(seen).toEqual(['open'])
})

test('a stream that asks for hidden names omits the hidden keys that a guest may not read', async () => {
  const member = await startWithUsersOn([])
  const root = member.as('root:r')
  const body = { role: 'guest', permissions: { kv: { read: ['/s', '/s/open/*'], write: [] } } }
  await root.request('PUT', '/v2/auth/roles/guest', { body })
  const write = (last: string) => root.txn({ changes: sets({ '/s/shut/_meta/1': 'hush', '/s/open/_meta/1': last }) })
  await write('past')
  const response = await fetch(`${member.url}/muster/v1/events?key=/s&recursive=true&hidden=_meta&waitIndex=1`)
  let text = ''
  for await (const part of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += part
    if (text.includes('"live"')) break
    if (part.includes('"past"')) await write('live')
  }
  expect(text).toContain('"live"')
  expect(text).not.toContain('shut')
})
