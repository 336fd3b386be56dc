/** Tests tokens, declared access and the audit log through the API of a member with a fake clock. */

import { expect, onTestFinished, test, vi } from 'vitest'
import { putsToSecureCluster } from '../../../src/auth/enable.ts'
import { AuthRecords } from '../../../src/auth/records.ts'
import { hashToken, newToken, tokenIdOf } from '../../../src/auth/token-text.ts'
import { TOKENS_MAX } from '../../../src/auth/tokens.ts'
import { AUDIT_LIMITS, Audit } from '../../../src/http/access/audit.ts'
import { FeatureLevel } from '../../../src/store/commands/feature-level.ts'
import { startChanges } from '../../support/changes-rig.ts'
import { command } from '../../support/store-rig.ts'

const basic = (login) => `Basic ${btoa(login)}`
const APP = { users: [{ user: 'app', roles: ['app'] }], roles: [{ role: 'app', read: ['/app', '/app/*'] }] }

async function start() {
  const lines = []
  const auditLog = { info: (fields) => lines.push(JSON.parse(JSON.stringify(fields))) }
  const { url, member, http } = await startChanges({ auditLog })
  const root = newToken()
  member.apply({ kind: 'raiseLevel', to: FeatureLevel.access })
  member.apply({
    kind: 'access',
    prevAuthIndex: 0,
    puts: putsToSecureCluster(new AuthRecords(() => member.store.auth), { hash: hashToken(root), sinceMs: 0 }, 0),
  })
  const send = (authorization, method, path, body = undefined) =>
    fetch(url + path, { method, headers: { authorization }, body: body && JSON.stringify(body) })
  const asRoot = async (method, path, body = undefined) => {
    const answer = await send(`Bearer ${root}`, method, path, body)
    return { status: answer.status, ...JSON.parse((await answer.text()) || '{}') }
  }
  await asRoot('POST', '/muster/v1/access', APP)
  member.apply(command.set('/app/key', 'v'))
  const add = (more = {}) => asRoot('POST', '/muster/v1/tokens', { user: 'app', ...more })
  const status = async (authorization) => (await send(authorization, 'GET', '/v2/keys/app/key')).status
  return { member, http, root, lines, send, asRoot, add, status }
}

/** All that a stream brings until it ends, in order or not. */
async function rest(answer) {
  let text = ''
  try {
    for await (const piece of answer.body) text += Buffer.from(piece)
  } catch {}
  return text
}

test('a token works as a Bearer token and as the password of its user, and the store has only its hash', async () => {
  const { add, status, member, asRoot } = await start()
  const [{ token, id }, other] = [await add({ note: 'web1' }), await add()]
  const forged = token.slice(0, -1) + (token.endsWith('0') ? '1' : '0')
  const headers = [`Bearer ${token}`, `bearer ${other.token}`, basic(`app:${token}`), basic(`:${token}`)]
  expect(await Promise.all(headers.map(status))).toEqual([200, 200, 200, 200])
  expect(await Promise.all([basic(`root:${token}`), `Bearer ${forged}`, basic('app:')].map(status))).toEqual([
    401, 401, 401,
  ])
  expect(member.store.auth.get('tokens', id)).not.toContain(token.slice(7))
  const { tokens } = await asRoot('GET', '/muster/v1/tokens?user=app')
  expect(tokens).toHaveLength(2)
  expect(tokens).toContainEqual({ id, user: 'app', created: expect.any(String), note: 'web1' })
})

test('a token is rejected once it expires, is revoked or its user is deleted, even on an open connection', async () => {
  const { add, status, member, asRoot } = await start()
  const tokens = [await add({ ttl: 10 }), await add(), await add()]
  const statuses = async () => {
    const all = []
    // Twice in a row, so that the second finds what its connection remembers.
    for (const { token } of tokens) all.push(`${await status(`Bearer ${token}`)}/${await status(`Bearer ${token}`)}`)
    return all.join(' ')
  }
  expect(await statuses()).toBe('200/200 200/200 200/200')
  for (let warming = 0; warming < 4; warming += 1) await status(`Bearer ${tokens[0].token}`)
  member.elapsedMs += 10_000
  expect(await statuses()).toBe('401/401 200/200 200/200')
  await asRoot('DELETE', `/muster/v1/tokens/${tokens[1].id}`)
  expect(await statuses()).toBe('401/401 401/401 200/200')
  await asRoot('DELETE', '/v2/auth/users/app')
  await asRoot('POST', '/muster/v1/access', APP)
  expect(await statuses()).toBe('401/401 401/401 401/401')
})

test.for(['/v2/keys/app?wait=true&recursive=true&stream=true', '/muster/v1/events?key=/app&recursive=true'])(
  'a stream gets no events after its token expires or is revoked, while other streams continue: %s',
  async (path) => {
    const { add, send, member, asRoot, http } = await start()
    const tokens = [await add(), await add({ ttl: 10 }), await add(), await add()]
    const [revoked, expiring, idle, staying] = await Promise.all(
      tokens.map(async ({ token }) => ({ text: rest(await send(`Bearer ${token}`, 'GET', path)) })),
    )
    await asRoot('DELETE', `/muster/v1/tokens/${tokens[2].id}`)
    await idle.text
    await asRoot('DELETE', `/muster/v1/tokens/${tokens[0].id}`)
    member.elapsedMs += 10_000
    member.apply(command.set('/app/key', 'too late'))
    expect((await revoked.text) + (await expiring.text)).not.toContain('too late')
    await expect.poll(() => http.server.watchers).toBe(1)
    await asRoot('POST', '/muster/v1/access', { roles: [{ role: 'app' }] })
    expect(await staying.text).toContain('too late')
  },
)

test('a lagging member catches up before it rejects a token that it does not know yet', async () => {
  const { member, status } = await start()
  const token = newToken()
  const record = { id: tokenIdOf(hashToken(token)), hash: hashToken(token), user: 'app', createdMs: 0 }
  vi.spyOn(member, 'checkLeader').mockImplementationOnce((done) => {
    const puts = [{ key: `tokens/${record.id}`, value: JSON.stringify(record) }]
    member.apply({ kind: 'access', prevAuthIndex: member.store.auth.index, puts })
    done(true)
  })
  expect(await status(`Bearer ${token}`)).toBe(200)
})

test('creates many tokens concurrently, and removes expired tokens when the token limit is reached', async () => {
  const { add, member } = await start()
  const made = await Promise.all(Array.from({ length: 50 }, () => add({ ttl: 5 })))
  expect(new Set(made.map(({ status }) => status))).toEqual(new Set([201]))
  vi.spyOn(member.store.auth, 'count').mockReturnValue(TOKENS_MAX)
  expect(await add()).toMatchObject({ status: 403, message: expect.stringContaining('revoke some') })
  member.elapsedMs += 5000
  expect((await add()).status).toBe(201)
  expect(member.store.auth.names('tokens')).toHaveLength(2)
})

test('root cannot be locked out', async () => {
  const { asRoot, root, send, add } = await start()
  expect((await asRoot('DELETE', `/muster/v1/tokens/${tokenIdOf(hashToken(root))}`)).status).toBe(409)
  expect((await asRoot('POST', '/muster/v1/access', { roles: [{ role: 'root' }] })).status).toBe(403)
  await asRoot('POST', '/muster/v1/access', { users: [{ user: 'ann', roles: ['root'] }] })
  const ann = `Bearer ${(await add({ user: 'ann' })).token}`
  for (const body of [{ prune: true }, { users: [{ user: 'ann', roles: [] }] }])
    expect((await send(ann, 'POST', '/muster/v1/access', body)).status).toBe(409)
  const { changes } = await asRoot('POST', '/muster/v1/access', { prune: true, users: [{ user: 'root', roles: [] }] })
  expect(changes.map(({ action, kind }) => `${action} ${kind}`)).toEqual([
    'removed user',
    'removed user',
    'removed role',
    'removed token',
  ])
  expect((await asRoot('GET', '/v2/auth/users')).users.map(({ user }) => user)).toEqual(['root'])
  expect((await asRoot('GET', '/v2/auth/roles/guest')).status).toBe(200)
})

test('applies declared users and roles atomically and keeps existing passwords', async () => {
  const { asRoot, member, status, add } = await start()
  await asRoot('PUT', '/v2/auth/users/app', { user: 'app', password: 'p' })
  const users = Array.from({ length: 20 }, (_, at) => ({ user: `u${at}`, roles: ['app'] }))
  const wanted = { users: [...users, { user: 'app', roles: ['app', 'muster:monitor'] }] }
  const before = member.store.auth.index
  const { index, changes } = await asRoot('POST', '/muster/v1/access', { ...wanted, dryRun: true })
  expect(changes.at(-1)).toEqual({
    kind: 'user',
    name: 'app',
    action: 'changed',
    gains: ['role muster:monitor'],
    losses: [],
  })
  const misspelt = await asRoot('POST', '/muster/v1/access', { users: [...users, { user: 'x', roles: ['ap'] }] })
  expect([misspelt.status, misspelt.message]).toEqual([400, 'the user "x" has the role "ap", which does not exist'])
  for (const user of ['a/b', 'a:b', '..', ''])
    expect((await asRoot('POST', '/muster/v1/access', { users: [{ user, roles: [] }] })).status).toBe(400)
  expect(member.store.auth.index).toBe(before)
  await add()
  expect((await asRoot('POST', '/muster/v1/access', { ...wanted, prevIndex: index })).status).toBe(412)
  expect((await asRoot('POST', '/muster/v1/access', wanted)).changes).toHaveLength(21)
  expect((await asRoot('POST', '/muster/v1/access', wanted)).changes).toEqual([])
  expect(await status(basic('app:p'))).toBe(200)
})

test('a role from an earlier release gains no privileges from sharing the name of a built-in role', async () => {
  const { member, asRoot, add, send } = await start()
  const role = JSON.stringify({ role: 'muster:backup', permissions: { kv: { read: [], write: [] } } })
  member.apply({
    kind: 'auth',
    prevAuthIndex: member.store.auth.index,
    puts: [{ key: 'roles/muster:backup', value: role }],
  })
  await asRoot('PUT', '/v2/auth/users/app', { user: 'app', grant: ['muster:backup'] })
  expect((await send(`Bearer ${(await add()).token}`, 'GET', '/muster/v1/snapshot')).status).toBe(401)
})

test('a user can change their own password when logged in with a password, but not with a token', async () => {
  const { asRoot, send, add, status } = await start()
  await asRoot('PUT', '/v2/auth/users/app', { user: 'app', password: 'old' })
  const change = async (login, password) => (await send(login, 'PUT', '/muster/v1/user/password', { password })).status
  const { token } = await add()
  expect([await change(`Bearer ${token}`, 'new'), await change(basic('app:old'), 'new')]).toEqual([403, 200])
  expect([await status(basic('app:old')), await status(basic('app:new')), await status(`Bearer ${token}`)]).toEqual([
    401, 200, 200,
  ])
})

test('the audit log records the user, the action and the client address, but no secrets', async () => {
  const { lines, add, asRoot, send, status, root } = await start()
  lines.length = 0
  const { token, id } = await add()
  await asRoot('PUT', '/v2/auth/users/app', { user: 'app', password: 'hunter2' })
  await asRoot('DELETE', `/muster/v1/tokens/${id}`)
  await rest(await send(`Bearer ${root}`, 'GET', '/muster/v1/snapshot'))
  await asRoot('POST', '/muster/v1/purge', { key: '/app/key' })
  for (const login of [`Bearer ${token}`, basic('app:hunter3'), basic('hunter2:app')]) await status(login)
  const byRoot = { by: 'root', token: tokenIdOf(hashToken(root)), address: '127.0.0.1', outcome: 'done' }
  const failed = { audit: 'login.failed', address: '127.0.0.1' }
  expect(lines).toEqual([
    { audit: 'token.added', ...byRoot, name: id, gains: ['user app'] },
    { audit: 'user.changed', ...byRoot, name: 'app', gains: ['new password'] },
    { audit: 'token.removed', ...byRoot, name: id, losses: ['user app'] },
    { audit: 'backup.taken', ...byRoot, index: expect.any(Number) },
    { audit: 'history.purged', ...byRoot, key: '/app/key' },
    { ...failed, reason: 'token unknown', token: id },
    { ...failed, reason: 'password wrong', user: 'app' },
    { ...failed, reason: 'user unknown' },
  ])
})

test('the audit log counts excess failed logins instead of logging them, and still logs actions', () => {
  const [lines, closing] = [[], new AbortController()]
  onTestFinished(() => closing.abort())
  const audit = new Audit({ info: (fields) => lines.push(fields) }, closing.signal)
  for (let at = 0; at < 1000; at += 1)
    audit.recordFailedLogin({ address: `10.0.0.${at % 100}`, reason: 'user unknown' })
  for (let at = 0; at < AUDIT_LIMITS.actionsMax + 3; at += 1)
    audit.recordAction({ author: 'root' }, 'user.added', { name: 'n'.repeat(9999) })
  closing.abort()
  expect(lines).toHaveLength(AUDIT_LIMITS.failuresMax + AUDIT_LIMITS.actionsMax + 1)
  expect(lines.at(-2).name).toHaveLength(AUDIT_LIMITS.charsMax + 1)
  expect(lines.at(-1)).toEqual({ audit: 'omitted', actions: 3, failedLogins: 1000 - AUDIT_LIMITS.failuresMax })
})
