/** Tests that an agent's cache is private to its user, and is ignored when it is damaged or other users can write to it. */
import { chmodSync, readdirSync, statSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { FallbackKeys } from '../../src/agents/feeds/fallback-keys.ts'
import { loginName } from '../../src/agents/login.ts'
import { StateCache } from '../../src/agents/state-cache.ts'
import { StoreHealth } from '../../src/agents/store-health.ts'
import { ApiError } from '../../src/client/errors.ts'
import { LogBook } from '../support/render-rig.ts'
import { scratchDir } from '../support/scratch.ts'

const ORIGIN = { endpoints: ['http://a', 'http://b'], login: 'user web' }

test.each([
  ['truncated', (file) => truncateSync(file, 12)],
  ['empty', (file) => truncateSync(file, 0)],
  ['world-writable', (file) => chmodSync(file, 0o666)],
])('the cache is restored for the same agent, but ignored if its file is %s', async (_, spoil) => {
  const folder = join(await scratchDir(), 'cache')
  const log = new LogBook()
  const open = (identity = '/app') => new StateCache(folder, { kind: 'env', identity, origin: ORIGIN }, log)
  const first = open()
  first.set('k', new Map([['a', 'é']]))
  await first[Symbol.asyncDispose]()
  const file = join(folder, ...readdirSync(folder))
  expect([folder, file].map((path) => statSync(path).mode & 0o777)).toEqual([0o700, 0o600])
  expect([open().get('k'), open('/other').get('k'), log.lines]).toEqual([new Map([['a', 'é']]), undefined, []])
  spoil(file)
  expect([open().get('k'), log.lines]).toEqual([undefined, ['warn cannot use the cache: waiting for the store']])
})

test('the cache is used only with the same login and at least one endpoint in common', async () => {
  const folder = await scratchDir()
  const open = (more = {}) =>
    new StateCache(folder, { kind: 'env', identity: '', origin: { ...ORIGIN, ...more } }, new LogBook())
  const first = open()
  first.set('k', 1)
  new StoreHealth(new LogBook(), first).hooks.request({ status: 200, target: '/v2/keys/k', endpoint: 'http://new' })
  await first[Symbol.asyncDispose]()
  const others = [
    { endpoints: ['http://b', 'http://c'] },
    { endpoints: ['http://new'] },
    { endpoints: ['http://c'] },
    { login: 'user db' },
    { login: undefined },
  ]
  expect(others.map((more) => open(more).get('k'))).toEqual([1, 1, undefined, undefined, undefined])
})

test('keys are evicted from the cache when the store denies access to them', async () => {
  await using cache = new StateCache(await scratchDir(), { kind: 'env', identity: '', origin: ORIGIN }, new LogBook())
  const start = (snapshot) => {
    const fallback = new FallbackKeys(new LogBook(), cache)
    fallback.recordGood('env', ['/a'], fallback.read('env', { snapshot }, ['/a']))
  }
  const failWith = (error) => () =>
    start(() => {
      throw error
    })
  start(() => ({ index: 1, missing: false, values: new Map([['/a', 'secret']]) }))
  expect(failWith(new Error('unreachable'))).not.toThrow()
  expect(failWith(Object.assign(new ApiError(401, 110, 'denied', '/a', 1), { login: 'accepted' }))).toThrow('denied')
  expect(failWith(new Error('unreachable'))).toThrow('unreachable')
})

test('loginName() identifies every kind of login without revealing a secret', () => {
  const logins = [
    { auth: 'web:secret' },
    { auth: { token: 'secret' } },
    { auth: { tokenFile: '/t' } },
    { auth: { connectionFile: '/c' } },
    { tls: { certFile: '/p' } },
    { tls: { cert: 'secret' } },
  ]
  expect(logins.map(loginName).map((name) => name.replace(/\b[\da-f]{64}$/, 'HASH'))).toEqual([
    'user web',
    'token HASH',
    'file /t',
    'file /c',
    'file /p',
    'certificate HASH',
  ])
  expect(loginName({ tls: { caFile: '/ca' } })).toBeUndefined()
})
