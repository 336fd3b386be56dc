/** Tests that this release reads everything in a data directory, snapshot, export and `muster init` folders of each release since 1.3.0. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ROOT } from '../../support/child.ts'
import { quoted } from '../../support/commands.ts'
import { initCluster, seatOf, stop } from '../../support/init-cluster.ts'
import { startReleasedCluster } from '../../support/released-cluster.ts'

const DOCUMENT = 'pool: 10\nhosts:\n  - db1\n  - db2\n'
const TREES = ['/', '/_hidden'].map((key) => `/v2/keys${key}?recursive=true&sorted=true`)
const ACCESS = ['/v2/auth/users', '/v2/auth/roles', '/v2/auth/enable', '/muster/v1/tokens']
const DECADE_S = 3650 * 86_400

/** Leaves a part in a checkpoint, and the rest in the log alone. */
async function fill({ old, admin, run, restart }) {
  await run(`echo '${DOCUMENT}' | ${old.muster} apply - --format yaml --prefix /config/shop --note first
    ${old.muster} service add shop --out shop.json
    ${old.muster} token add shop --ttl 24h --out revoked.json`)
  await admin.request('PUT', '/v2/auth/users/ann', { body: { user: 'ann', password: 'pw', roles: ['service:shop'] } })
  await admin.set('/snow ☃/ü', 'schön 𝄞\n'.repeat(5000))
  await admin.set('/_hidden/empty', '')
  await admin.set('/lease', 'renewed', { ttl: 600 })
  await admin.request('PUT', `/v2/keys/directory?dir=true&ttl=${5 * DECADE_S}`)
  await restart('a', old)
  await admin.renew(['/lease'], { ttl: 5 * DECADE_S })
  await admin.request('POST', '/v2/keys/queue?value=job')
  for (const key of ['/purged', '/changed']) for (const value of ['before', 'after']) await admin.set(key, value)
  const { token } = JSON.parse(await run('muster --connection revoked.json whoami --json'))
  await run(`${old.muster} purge /purged; ${old.muster} token revoke ${token.id}`)
}

/** The responses without some fields. A TTL counts down, so only whether it is long is kept. */
function responsesOf(client, paths, ignored = []) {
  const lasting = (key, value) => (ignored.includes(key) ? undefined : key === 'ttl' ? value > DECADE_S : value)
  return Promise.all(
    paths.map(async (path) => {
      const { status, text } = await client.request('GET', path)
      expect(status, path).toBe(200)
      return JSON.parse(text, lasting)
    }),
  )
}

const keysOf = (client) => responsesOf(client, TREES, ['createdIndex', 'modifiedIndex', 'expiration'])
// Changes of keys with a TTL are kept only for watchers, so they go at some checkpoint after the purge.
const historyOf = async (client) => (await client.history('/')).events.filter(({ node }) => node.ttl === undefined)
const everythingOf = async (client) => ({
  keys: await keysOf(client),
  history: JSON.parse(JSON.stringify(await historyOf(client))),
  responses: await responsesOf(client, [...TREES, ...ACCESS], ['lastUsed']),
})

/** Runs a member, kills it, and packs all that it wrote. That member is 1.3.0, unless an archive of the current commit is to be kept. */
async function writeArchive(archive) {
  const site = await startReleasedCluster(['a'], undefined, archive && 'HEAD')
  await fill(site)
  writeFileSync(
    site.path('expected.json'),
    JSON.stringify({ ...(await everythingOf(site.admin)), seat: site.seats[0] }),
  )
  await site.run(`${site.old.muster} snapshot save old.snap; ${site.old.muster} export --output old.jsonl`)
  await site.members.get('a').end()
  await site.run(`tar -czf ${quoted(archive ?? 'all.tar.gz')} --owner 0 --group 0 muster-cluster *.json old.*`)
  return archive ?? site.path('all.tar.gz')
}

/** @param prepare Commands to run before the first start. */
async function expectEverythingIn(archive, prepare = 'true') {
  const { run, read, connect, startMembers } = await initCluster([])
  await run(`tar -xzf ${quoted(archive)}`)
  const { seat, ...expected } = JSON.parse(read('expected.json'))
  expect(expected.history.length).toBeGreaterThan(3)
  const { port, peerPort } = await seatOf('a')
  await run(`sed -i -E 's/\\b${seat.port}\\b/${port}/g; s/\\b${seat.peerPort}\\b/${peerPort}/g' \
    shop.json revoked.json muster-cluster/a/musterd.yaml muster-cluster/admin/{cluster.*,connection.json}; ${prepare}`)

  const expectKeys = async () => {
    expect(await keysOf(connect())).toEqual(expected.keys)
    expect(await run('muster export --prefix /config/shop --format yaml')).toBe(DOCUMENT)
  }
  const expectEverything = async () => {
    await expectKeys()
    expect(await everythingOf(connect())).toMatchObject(expected)
    for (const client of [connect('shop.json'), connect(undefined, { auth: 'ann:pw' })]) {
      expect((await client.get('/config/shop/pool')).node.value).toBe('10')
      await expect(client.get('/lease')).rejects.toMatchObject({ status: 401 })
    }
    await expect(connect('revoked.json').get('/config/shop/pool')).rejects.toMatchObject({ status: 401 })
  }

  const [member] = await startMembers(['a'])
  await expectEverything()

  await stop(member)
  await run('rm -r muster-cluster/a/data; muster snapshot restore old.snap --config-file muster-cluster/a')
  await startMembers(['a'])
  await expectEverything()

  const client = connect()
  const [root, hidden] = expected.keys
  for (const { key } of [...root.node.nodes, hidden.node]) await client.delete(key, { recursive: true })
  await run('muster import old.jsonl')
  await expectKeys()
}

test('reads keys, TTLs, documents, users, tokens and history from files freshly written by 1.3.0', async () => {
  await expectEverythingIn(await writeArchive(process.env['UPDATE_ARCHIVE']))
})

test.each(['1.3.0', '2.0.0'])(
  'reads keys, TTLs, documents, users, tokens and history from the checked-in %s archive',
  async (release) => {
    // The member's certificates last a year.
    await expectEverythingIn(join(ROOT, `tests/old-data/release-${release}.tar.gz`), 'muster init --renew')
  },
)
