/** Tests the Consul key-value API on one member: listings, blocking queries and access control. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { putRole, putToken, putUser } from '../../../src/auth/records.ts'
import { hashToken, newToken } from '../../../src/auth/token-text.ts'
import { parseTokenHeader } from '../../../src/auth/tokens.ts'
import { encodeShape } from '../../../src/document/shape.ts'
import { KeyIndexes } from '../../../src/server/catalog/key-indexes.ts'
import { addIndexGap } from '../../../src/store/tree/index-gaps.ts'
import { askConsul } from '../../support/consul-rig.ts'
import { wanted } from '../../support/documents.ts'
import { eventually } from '../../support/eventually.ts'
import { FakeMember } from '../../support/fake-member.ts'
import { startHttp } from '../../support/http-member.ts'
import { command, ttl } from '../../support/store-rig.ts'

async function rig(keys, limits = {}) {
  const member = new FakeMember()
  const http = await startHttp(
    {
      consul: { catalog: { onTruncated: () => {} }, keyIndexes: new KeyIndexes(member.store), datacenter: 'dc1' },
      limits,
    },
    member,
  )
  onTestFinished(() => http.close())
  const set = (...args) => member.apply(command.set(...args))
  for (const key of keys) set(key, 'v')
  const get = (target, init) => askConsul(`http://127.0.0.1:${http.port}`, `kv/${target}`, init)
  /** The answer to a query that was waiting when `act` ran. */
  const after = async (target, act) => {
    const blocked = get(`${target}&index=${(await get(target)).index}`)
    await eventually('it to wait', () => http.server.watchers === 1)
    await act()
    return blocked
  }
  return { ...http, set, get, after }
}

const transaction = (changes) => ({ kind: 'transaction', conditions: [], changes, note: '' })

test('does not return directories as keys, and returns a hidden key only if the request names it', async () => {
  const { get, set } = await rig(['/a/b', '/a/_h/x', '/a/_h/_y', '/a/_hh', '/a/only/_z', '/a_b', '/_top'])
  set('/a/empty', '', { dir: true })
  for (const [target, expected] of [
    ['?keys', ['a/b', 'a_b']],
    ['a?keys', ['a/b', 'a_b']],
    ['a%2F?keys&separator=/', ['a/b']],
    ['a/_h?keys', ['a/_h/x']],
    ['_top?raw', 'v'],
    ...['a', 'a?raw', 'a/b/', 'a/_?keys', 'a/empty/?recurse', '0/?keys'].map((missing) => [missing, 404]),
  ]) {
    const { status, body } = await get(target)
    expect(status === 200 ? body : status, target).toEqual(expected)
  }
})

test('lists an empty directory as a folder key only if a document has it as {}, and wakes a query when that changes', async () => {
  const { get, set, after, member } = await rig(['/t/r/tls-x', '/t/r/filled/a'])
  for (const name of ['tls', 'list', 'emptied', 'other', '_hidden']) set(`/t/r/${name}`, '', { dir: true })
  const describe = (yaml) => set('/t/_muster_shape', encodeShape(wanted(yaml).document))
  const yaml = 'r: {tls: {}, list: [], emptied: {a: 1}, filled: {}, _hidden: {}, later: {}}'
  const keys = ['t/r/filled/a', 't/r/tls-x']
  expect((await after('t/r/?keys', () => describe(yaml))).body).toEqual([...keys, 't/r/tls/'])
  expect((await get('t?recurse')).body.at(-1)).toMatchObject({ Key: 't/r/tls/', Value: null })
  expect((await get('t/r/?keys&separator=/')).body).toEqual(['t/r/filled/', 't/r/tls-x', 't/r/tls/'])
  expect((await get('t/r/tls')).status).toBe(404)
  expect((await after('t?keys', () => set('/t/r/later', '', { dir: true }))).body).toContain('t/r/later/')
  expect((await after('t?keys', () => describe('r: {a: 1}'))).body).toEqual(keys)
  // A member that has not tracked the prefix finds that change too, with and without its history.
  const untrackedIndex = () => new KeyIndexes(member.store).indexOf({ path: '/t/r/', isPrefix: true })
  expect(untrackedIndex()).toBe(member.storeIndex)
  member.store.history.clearUpTo(member.storeIndex)
  expect(untrackedIndex()).toBe(member.storeIndex)
})

test('serves a raw value as sandboxed plain text, never as HTML', async () => {
  const { get, set } = await rig([])
  set('/page.html', '<html><p>hello')
  expect(Object.fromEntries((await get('page.html?raw')).headers)).toMatchObject({
    'content-type': 'text/plain; charset=utf-8',
    'x-content-type-options': 'nosniff',
    'content-security-policy': 'sandbox',
  })
})

test('writes get 501 with a hint to use muster set, and only consistent reads need a leader', async () => {
  const { get, member } = await rig(['/a'])
  for (const method of ['PUT', 'DELETE']) {
    expect(await get('a?cas=0', { method, body: 'x' })).toMatchObject({
      status: 501,
      body: expect.stringMatching(/muster set/),
    })
  }
  Object.assign(member, { knowsLeader: false, refusal: 'MUSTER_NO_LEADER' })
  const answers = await Promise.all(['a', 'a?stale', 'a?consistent', 'a?filter=x'].map((target) => get(target)))
  expect(answers.map(({ status }) => status)).toEqual([200, 200, 500, 400])
})

test("a blocking query ignores renewals and other keys, and returns on a write, an expiry or a parent's deletion", async () => {
  const { get, set, after, member, server } = await rig(['/c/shop/a'])
  const target = 'c/shop/?keys'
  const { index } = await get(target)
  const written = await after(target, async () => {
    set('/c/shop/a', 'v', { ttl: ttl(1000) })
    set('/c/shop/a', '', { ttl: ttl(1000), refresh: true })
    for (const key of ['/c/shopping', '/c/shop/_hidden']) set(key, 'v')
    member.apply(command.remove('/c/shopping'))
    expect([(await get(`${target}&index=${index}&wait=1ms`)).index, server.watchers]).toEqual([index, 1])
    member.apply(transaction([command.set('/c/shop/b'), command.set('/c/shop/c')]))
  })
  expect(written).toMatchObject({ body: ['c/shop/a', 'c/shop/b', 'c/shop/c'], index: member.storeIndex })
  // Spring would skip the change if another of its prefixes had that index.
  expect((await get('c/application/?recurse')).index).toBe(1)
  member.elapsedMs += 1000
  expect((await after(target, () => member.expire())).body).toEqual(['c/shop/b', 'c/shop/c'])
  const removed = await after(target, () => member.apply(command.remove('/c', { dir: true, recursive: true })))
  expect(removed).toMatchObject({ status: 404, index: member.storeIndex })
  expect((await after('c/new?raw', () => set('/c/new', 'here'))).body).toBe('here')
})

test('a response is a consistent snapshot even if keys change while it is rendered', async () => {
  const keys = ['/a/1', '/a/2', '/a/z/3']
  const { get, member } = await rig(keys)
  const stringify = JSON.stringify
  const spy = vi.spyOn(JSON, 'stringify').mockImplementation((value, ...rest) => {
    if (value?.Key === 'a/1') member.apply(transaction(keys.map((key) => command.set(key, 'new'))))
    return stringify(value, ...rest)
  })
  onTestFinished(() => spy.mockRestore())
  for (const value of ['v', 'new']) {
    expect((await get('a/?recurse')).body.map(({ Value }) => atob(Value))).toEqual([value, value, value])
  }
})

test('returns at once for an index that a forced recovery has skipped', async () => {
  const { get, member } = await rig(['/a/b'])
  addIndexGap(member.store.tree, 1000)
  expect((await get('a/?recurse&index=500')).index).toBe(1000)
})

test('limits keys, bytes and blocking queries, and responds to blocked queries on shutdown', async () => {
  const { get, set, after, server } = await rig(['/a/1', '/a/2', '/a/3'], {
    consulKeysMax: 3,
    catalogBytesMax: 500,
    watchersMax: 1,
  })
  set('/large', 'x'.repeat(1000))
  expect([(await get('?recurse')).status, (await get('large')).status]).toEqual([413, 503])
  expect((await get('?keys&separator=/')).body).toEqual(['a/', 'large'])
  // Each gives its memory back.
  for (let at = 0; at < 10; at += 1) expect((await get(`a?keys&separator=x${at}`)).status).toBe(200)
  const last = await after('a?recurse', async () => {
    expect((await get('none?index=1')).status).toBe(429)
    await server.close(10_000)
  })
  expect(last.body).toHaveLength(3)
})

test("a token reads and waits for only its user's keys, and permission changes apply at once", async () => {
  const { get, set, after, member } = await rig(['/c/shop/a', '/c/shop-admin/a', '/c/one', '/c/one2', '/c/_h'])
  const change = (...puts) => member.apply({ kind: 'access', prevAuthIndex: member.store.auth.index, puts })
  const role = (name, ...read) => putRole({ role: name, permissions: { kv: { read, write: [] } } })
  const token = newToken()
  const stored = putToken({
    id: parseTokenHeader(`Bearer ${token}`).id,
    user: 'al',
    hash: hashToken(token),
    createdMs: 0,
  })
  change(role('own', '/c/shop/a', '/c/shop/a*', '/c/shop/*', '/c/one', '/c/_h'), role('guest', '/c/one2'), stored)
  change(putUser({ user: 'al', hash: '', roles: ['own'] }), { key: 'enabled', value: 'true' })
  const target = `c/?keys&token=${token}`
  const { body, index } = await get(target)
  expect([body, (await get('c/?keys')).body]).toEqual([['c/one', 'c/shop/a'], ['c/one2']])
  set('/c/shop-admin/a', 'new')
  change(role('other', '/*'))
  expect((await get(target)).index).toBe(index)
  expect(await get(`c/shop-admin/?recurse&token=${token}`)).toMatchObject({ status: 404, index })
  for (const key of ['c/one2', 'c/none']) expect((await get(`${key}?raw&token=${token}`)).status).toBe(403)
  expect((await after(target, () => set('/c/shop/b'))).body).toHaveLength(3)
  expect((await after(target, () => change(role('own', '/c/o*')))).body).toEqual(['c/one', 'c/one2'])
  expect((await after(target, () => change({ key: 'roles/own' }))).status).toBe(404)
  change(role('own', '/*'))
  expect((await after(target, () => change({ key: stored.key }))).status).toBe(403)
})
