/** Release 1.2.0 writes a data directory, a backup and an export, and this release finds everything in them. */
import { expect, test } from 'vitest'
import { stop } from '../../support/init-cluster.ts'
import { NEW, startReleasedCluster } from '../../support/released-cluster.ts'

const DOCUMENT = 'pool: 10\nhosts:\n  - db1\n  - db2\n'
const TREES = ['/', '/_hidden'].map((key) => `/v2/keys${key}?recursive=true&sorted=true`)
const ACCESS = ['/v2/auth/users', '/v2/auth/roles', '/v2/auth/enable', '/muster/v1/tokens']

/** Leaves a part in a checkpoint, and the rest in the log alone. */
async function fill({ old, admin, run, restart }) {
  await run(`echo '${DOCUMENT}' | ${old.muster} apply - --format yaml --prefix /config/shop --note first
    ${old.muster} service add shop --out shop.json
    ${old.muster} token add shop --ttl 24h --out revoked.json`)
  await admin.request('PUT', '/v2/auth/users/ann', { body: { user: 'ann', password: 'pw', roles: ['service:shop'] } })
  await admin.set('/snow ☃/ü', 'schön 𝄞\n'.repeat(5000))
  await admin.set('/_hidden/empty', '')
  await admin.set('/lease', 'renewed', { ttl: 600 })
  await admin.request('PUT', '/v2/keys/directory?dir=true&ttl=3600')
  await restart('a', old)
  await admin.request('POST', '/muster/v1/renew', { body: { keys: ['/lease'], ttl: 3600 } })
  await admin.request('POST', '/v2/keys/queue?value=job')
  for (const key of ['/purged', '/changed']) for (const value of ['before', 'after']) await admin.set(key, value)
  const { token } = JSON.parse(await run('muster --connection revoked.json whoami --json'))
  await run(`${old.muster} purge /purged; ${old.muster} token revoke ${token.id}`)
}

/** The answers without some fields. A TTL counts down, so it is rounded to hours. */
function answersOf(client, paths, ignored = []) {
  const lasting = (key, value) => (ignored.includes(key) ? undefined : key === 'ttl' ? Math.round(value / 3600) : value)
  return Promise.all(
    paths.map(async (path) => {
      const { status, text } = await client.request('GET', path)
      expect(status, path).toBe(200)
      return JSON.parse(text, lasting)
    }),
  )
}

test('keys, TTLs, documents, users, tokens and history of 1.2.0 are read from its files', async () => {
  const site = await startReleasedCluster(['a'])
  const { old, admin, members, run, restart, connect } = site
  await fill(site)
  const keysOf = (client) => answersOf(client, TREES, ['createdIndex', 'modifiedIndex', 'expiration'])
  // Changes of keys with a TTL are kept only for watchers, so they go at some checkpoint after the purge.
  const historyOf = async (client) => (await client.history('/')).events.filter(({ node }) => node.ttl === undefined)
  const [keys, history] = [await keysOf(admin), await historyOf(admin)]
  const answers = await answersOf(admin, [...TREES, ...ACCESS])
  expect(history.length).toBeGreaterThan(3)
  await run(`${old.muster} snapshot save old.snap; ${old.muster} export --output old.jsonl`)

  const expectKeys = async () => {
    expect(await keysOf(connect())).toEqual(keys)
    expect(await run('muster export --prefix /config/shop --format yaml')).toBe(DOCUMENT)
  }
  const expectEverything = async () => {
    await expectKeys()
    expect(await answersOf(connect(), [...TREES, ...ACCESS])).toMatchObject(answers)
    expect(await historyOf(connect())).toEqual(history)
    for (const client of [connect('shop.json'), connect(undefined, { auth: 'ann:pw' })]) {
      expect((await client.get('/config/shop/pool')).node.value).toBe('10')
      await expect(client.get('/lease')).rejects.toMatchObject({ status: 401 })
    }
    await expect(connect('revoked.json').get('/config/shop/pool')).rejects.toMatchObject({ status: 401 })
  }

  await members.get('a').end()
  await restart('a', NEW)
  await expectEverything()

  await stop(members.get('a'))
  await run('rm -r muster-cluster/a/data; muster snapshot restore old.snap --config-file muster-cluster/a')
  await restart('a', NEW)
  await expectEverything()

  const client = connect()
  for (const { key } of [...keys[0].node.nodes, keys[1].node]) await client.delete(key, { recursive: true })
  await run('muster import old.jsonl')
  await expectKeys()
})
