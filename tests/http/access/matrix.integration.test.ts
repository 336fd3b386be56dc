/** Calls every route as every kind of caller. A new route fails this test until it is added to the `ALLOWED` table. */
import { expect, onTestFinished, test } from 'vitest'
import { serviceAccess } from '../../../bin/muster/users/access-file.ts'
import { registeredRoutes } from '../../../scripts/routes.ts'
import { hashToken, newToken } from '../../../src/auth/token-text.ts'
import { startServer } from '../../../src/entry/server.ts'
import { eventually } from '../../support/eventually.ts'

const ROOT = ['root']
const USERS = ['service', 'monitor', 'backup', 'root']
const ALL = ['guest', ...USERS, 'expired', 'revoked']

/** The first row that matches counts. The third column is for a member without `--require-login`, where that differs. */
const ALLOWED = [
  [/^GET \/(version|health|v2\/auth\/enable|v2\/members.*|v2\/leader|v2\/peers|v2\/admin\/.*)$/, ALL],
  [/^(GET|HEAD) \/(v2\/machines|v2\/leader|v2\/peers|muster\/console.*)$|^\S+ \/$/, ALL],
  [/^GET \/v1\/(agent\/self|catalog\/datacenters|status\/.*)$/, ALL],
  // Every caller gets status 501.
  [/^PUT \/v1\/agent\/service\/register$/, ALL],
  [/ \/metrics$/, USERS, ['guest', ...USERS]],
  [/^GET \/(v2\/stats\/.*|muster\/v1\/(status|cluster))$/, USERS, ALL],
  [/^PUT \/config\/local\/log$/, ROOT],
  // Whoever may read no service gets an empty list.
  [/^GET \/v1\/kv\//, ROOT],
  [/^GET \/v1\//, ['guest', ...USERS]],
  [/^GET \/muster\/v1\/user$/, USERS],
  // Every caller here has a token, which is refused with 403 after the login.
  [/^PUT \/muster\/v1\/user\/password$/, USERS],
  [/^GET \/(muster\/v1\/(clients|refused-registrations)|debug\/vars)$/, ['monitor', 'root']],
  [/^GET \/muster\/v1\/(snapshot|export)$/, ['backup', 'root']],
  // These may write some key, and are then told that the body is wrong.
  [/^POST \/muster\/v1\/(txn|revert|renew)$/, ['service', 'backup', 'root']],
  // The key is `/` or `/x`.
  [/ \/(v2\/keys|mod\/v2\/|muster\/v1\/(events|history))/, ROOT],
  [/ \/(v2\/auth\/|v2\/members|v2\/admin\/machines)/, ROOT],
  [/ \/muster\/v1\/(tokens.*|access|purge|index|leader)$/, ROOT],
]

async function secure(options) {
  const root = newToken()
  const server = await startServer({ ...options, initialRootTokenHash: hashToken(root), legacyEndpoints: true })
  onTestFinished(() => server.stop())
  const ask = (token, method, path, body = undefined) =>
    fetch(server.url + path, {
      method,
      headers: {
        ...(token && { authorization: `Bearer ${token}` }),
        ...(body && { 'content-type': 'application/json' }),
      },
      body: body && JSON.stringify(body),
      redirect: 'manual',
    })
  const tokenOf = async (user, ttl = undefined) => (await ask(root, 'POST', '/muster/v1/tokens', { user, ttl })).json()
  const { users, roles } = serviceAccess('service')
  const more = ['monitor', 'backup'].map((user) => ({ user, roles: [`muster:${user}`] }))
  await ask(root, 'POST', '/muster/v1/access', { users: [...users, ...more], roles })
  const [expired, revoked] = [await tokenOf('root', 1), await tokenOf('root')]
  await ask(root, 'DELETE', `/muster/v1/tokens/${revoked.id}`)
  const tokens = { guest: '', expired: expired.token, revoked: revoked.token }
  for (const user of ['service', 'monitor', 'backup']) tokens[user] = (await tokenOf(user)).token
  await eventually('the token to expire', () => Date.now() > Date.parse(expired.expiration))
  return { ask, tokens: { ...tokens, root } }
}

test.for([true, false])(
  'every route admits exactly the expected callers (--require-login=%s)',
  async (requireLogin) => {
    const { ask, tokens } = await secure({ requireLogin })
    const routes = (await registeredRoutes()).flatMap(({ method, url }) =>
      [method].flat().map((one) => `${one} ${url}`),
    )
    // Only a member from muster init has the routes of its folder. operator-slips.test.ts calls them as each role.
    const tried = routes.filter((route) => /^(GET|HEAD|PUT|POST|DELETE) (?!\/muster\/v1\/folder)/.test(route))
    expect(tried.length).toBeGreaterThan(90)
    // Last, since root succeeds in it.
    const disabling = 'DELETE /v2/auth/enable'
    for (const route of [...tried.filter((one) => one !== disabling), disabling]) {
      const [, locked, open = locked] = ALLOWED.find(([pattern]) => pattern.test(route)) ?? []
      expect(locked, `say who may call ${route}`).toBeDefined()
      const [method, url] = route.split(' ')
      const admitted = []
      for (const [who, token] of Object.entries(tokens)) {
        const answer = await ask(token, method, url.replace(/:\w+|\*/g, 'x'))
        await answer.body?.cancel()
        if (answer.status !== (url.startsWith('/v1/') ? 403 : 401)) admitted.push(who)
      }
      expect.soft(admitted.sort(), route).toEqual((requireLogin ? locked : open).toSorted())
    }
  },
)

test('the guest, service, monitor and backup roles can access only the keys that they need', async () => {
  const { ask, tokens } = await secure({})
  const rights = async (who, key) => {
    const read = await ask(tokens[who], 'GET', `/v2/keys${key}?recursive=true`)
    const write = await ask(tokens[who], 'PUT', `/v2/keys${key}?dir=true`)
    return `${read.status === 401 ? '-' : 'r'}${write.status === 401 ? '-' : 'w'}`
  }
  const table = {
    '/': '-- -- -- --',
    '/services': '-- r- r- --',
    '/services/service': '-- rw r- --',
    '/services/service/one': '-- rw r- --',
    '/services/service-admin': '-- r- r- --',
    '/services/service/../other': '-- r- r- --',
    '/config': '-- -- -- --',
    '/config/service': '-- r- -- --',
    '/config/service/db': '-- r- -- --',
    '/config/service-admin': '-- -- -- --',
    '/_rollouts/service/lane': '-- rw -- --',
    '/_rollouts/other/lane': '-- -- -- --',
    '/_rollout_values/other/lane': '-- -- -- --',
  }
  for (const [key, expected] of Object.entries(table)) {
    const found = []
    for (const who of ['guest', 'service', 'monitor', 'backup']) found.push(await rights(who, key))
    expect.soft(found.join(' '), key).toBe(expected)
  }
  const hasService = async (who) =>
    (await (await ask(tokens[who], 'GET', '/metrics')).text()).includes('{service="web"')
  await ask(tokens.root, 'PUT', '/v2/keys/services/web/1?value=10.0.0.1:80')
  expect([await hasService('monitor'), await hasService('guest'), await hasService('backup')]).toEqual([
    true,
    false,
    false,
  ])
})
