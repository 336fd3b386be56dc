/** Tests that the user, role, service and auth commands never grant more access than was requested. */
import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { membersWithOpenPeerPort } from '../../src/auth/procedures.ts'
import { startServer } from '../../src/entry/server.ts'
import { NODE } from '../support/child.ts'
import { MUSTER, MUSTERD, quoted } from '../support/commands.ts'
import { eventually } from '../support/eventually.ts'
import { scratchDir, startChild } from '../support/scratch.ts'

const hasNamespaces = spawnSync('unshare', ['-rn', 'ip', 'link', 'set', 'lo', 'up']).status === 0

async function start() {
  const server = await startServer()
  onTestFinished(() => server.stop())
  const { url } = server
  return {
    muster: async (line, ...more) => {
      const words = ['--endpoints', url, '--timeout=30s', '--total-timeout=60s', ...line.split(' '), ...more]
      const child = startChild(NODE, [MUSTER, ...words]).mayFail()
      return `${(await child.exited).code} ${child.stdout}${child.stderr}`
    },
    status: async (method, path, body = undefined, login = undefined) => {
      const headers = login === undefined ? {} : { authorization: `Basic ${btoa(login)}` }
      return (await fetch(`${url}/v2${path}`, { method, headers, body: body && JSON.stringify(body) })).status
    },
    rolesOf: async (name) => {
      const { users } = await (await fetch(`${url}/v2/auth/users`)).json()
      return (users.find(({ user }) => user === name).roles ?? []).map(({ role }) => role)
    },
  }
}

test('auth enable revokes guest access to all keys, keeps narrower grants and changes nothing on failure', async () => {
  const { muster, status } = await start()
  const guest = { role: 'guest', permissions: { kv: { read: ['/*', '/services*'], write: ['*'] } } }
  await status('PUT', '/auth/roles/guest', guest)
  expect(await muster('auth enable')).toMatch(/^1 auth: No root user/)
  await status('PUT', '/auth/users/root', { user: 'root', password: 'r' })
  const ofGuests = async () => [
    await status('GET', '/keys/secret'),
    await status('PUT', '/keys/services?dir=true'),
    await status('GET', '/keys/services/none'),
  ]
  expect(await muster('auth enable --keep-guest-access')).toMatch(/^0 /)
  expect(await muster('-u root:r auth enable')).toMatch(/^1 auth: already enabled/)
  expect(await ofGuests()).toEqual([404, 201, 404])
  await status('DELETE', '/auth/enable', undefined, 'root:r')
  expect(await muster('auth enable')).toMatch(/^0 .*lost its access to all keys.*may still read \/services\*/s)
  expect(await ofGuests()).toEqual([401, 401, 404])
})

test.skipIf(!hasNamespaces)(
  'auth enable and member add require --allow-open-peer-port when a peer port is unprotected',
  async () => {
    // As in the image, the member listens for peers on all addresses and advertises loopback. So it gets a network of its own.
    const url = 'http://127.0.0.1:2379'
    const muster = `${quoted(NODE, MUSTER)} --endpoints ${url} --timeout=30s --total-timeout=60s`
    const read = `curl -s -o /dev/null -w '%{http_code}\\n' ${url}/v2/keys/`
    const script = [
      'ip link set lo up',
      `${quoted(NODE, MUSTERD)} --listen-peer-urls http://0.0.0.0:2380 >log 2>&1 & pid=$!`,
      `curl -sf -o /dev/null --retry 40 --retry-delay 1 --retry-all-errors ${url}/health`,
      `${muster} user add root:r`,
      `${muster} auth enable 2>&1; ${read}`,
      `${muster} auth enable --allow-open-peer-port; ${read}`,
      // Scripts that close the keys by themselves keep working.
      `${muster} -u root:r role revoke guest --path '/*' --readwrite`,
      `${muster} -u root:r member add b http://192.0.2.1:2380 2>&1`,
      `${muster} -u root:r member add b http://192.0.2.1:2380 --allow-open-peer-port`,
      // Now that it is accepted, only the cluster's own rule is in the way.
      `${muster} -u root:r member add c http://192.0.2.2:2380 2>&1`,
      'kill $pid; wait $pid',
    ]
    const child = startChild('unshare', ['-rn', 'sh', '-c', script.join('\n')], {
      cwd: await scratchDir(),
      group: true,
    })
    await child.exited
    expect(child.stdout).toMatch(
      /was not enabled.*--allow-open-peer-port\.\n200\nAuthentication Enabled\n401\nRole guest updated\n/s,
    )
    expect(child.stdout).toMatch(
      /updated\nNothing was changed.*peer-port\.\nAdded member named b .*was added and has not started/s,
    )
  },
)

test('infers from the peer URLs whether a peer port is open when the member does not report it', () => {
  const members = [
    { name: 'plain', peerURLs: ['https://a:2380', 'http://10.0.0.1:2380'] },
    { name: 'local', peerURLs: ['http://localhost:2380', 'http://127.0.0.2:2380', 'http://[::1]:2380'] },
    { name: 'firewalled', peerURLs: ['http://10.0.0.2:2380'], isPeerPortOpen: false },
    { name: '', id: 'unstarted', peerURLs: ['http://b:2380'] },
  ]
  expect(membersWithOpenPeerPort(members)).toEqual(['plain', 'unstarted'])
})

test('only one of two concurrent adds of a user succeeds, and adding an existing user keeps its password', async () => {
  const { muster, status } = await start()
  const add = (password) => status('PUT', '/auth/users/root?prevExist=false', { user: 'root', password })
  const statuses = await Promise.all([add('0'), add('1')])
  expect(statuses.toSorted()).toEqual([201, 409])
  // With a role that does not exist, a GET of this user gives 404.
  await status('PUT', '/auth/users/root', { user: 'root', grant: ['gone'] })
  expect(await muster('user add root:other')).toMatch(/^1 User root already exists/)
  await status('PUT', '/auth/enable')
  expect(await status('GET', '/auth/roles', undefined, `root:${statuses.indexOf(201)}`)).toBe(200)
})

test('users do not regain a deleted role when a role of the same name is created, if the CLI did either step', async () => {
  const { muster, status, rolesOf } = await start()
  const roles = ['by-add', 'by-remove', 'service:shop', 'service:bob', 'kept']
  for (const role of roles) await status('PUT', `/auth/roles/${role}`, { role })
  await status('PUT', '/auth/users/bob', { user: 'bob', password: 'b', roles })
  for (const role of ['by-add', 'service:shop', 'service:bob']) await status('DELETE', `/auth/roles/${role}`)
  expect(await muster('user grant bob --roles by-ad')).toMatch(/^1 Role by-ad does not exist/)
  expect(await muster('role add by-add')).toMatch(/^0 .*revoked from bob/s)
  expect(await muster('role remove by-remove')).toMatch(/^0 /)
  await status('PUT', '/auth/roles/by-remove', { role: 'by-remove' })
  expect(await muster('service add shop')).toMatch(/^0 /)
  expect(await muster('service add bob')).toMatch(/^1 .*exists without role service:bob/)
  expect(await rolesOf('bob')).toEqual(['kept'])
})

test('service add gives another token to a role that cannot read profiles, but not to one that lacks more', async () => {
  const { muster } = await start()
  await muster('service add shop')
  expect(await muster('role revoke service:shop --read --path /config/shop,*')).toMatch(/^0 /)
  expect(await muster('service add shop')).toMatch(/^0 /)
  expect(await muster('role get service:shop')).not.toContain('shop,*')
  await muster('role revoke service:shop --read --path /config/shop/*')
  expect(await muster('service add shop')).toMatch(/^1 .*exists without read \/config\/shop\/\*/)
})

test('--if-missing keeps the token in a file, unless it is revoked, expired or of another user', async () => {
  const { muster } = await start()
  const file = join(await scratchDir(), 'connection.json')
  const read = () => JSON.parse(readFileSync(file, 'utf8'))
  const add = (line) => muster(`${line} --if-missing --out`, file)
  const [, id] = /^0 .*the token (\w+) of shop is in/.exec(await add('service add shop'))
  const first = read()
  writeFileSync(file, JSON.stringify({ ...first, endpoints: ['http://former.invalid'] }))
  expect(await add('service add shop')).toMatch(new RegExp(`^0 .*the token ${id} of shop stays in`))
  expect(read()).toEqual(first)
  expect(await muster('service list --json')).toContain('"tokens":1')

  await muster(`token revoke ${id}`)
  expect(await add('service add shop')).toMatch(/^0 .*of shop is in/)
  expect(read().token).not.toBe(first.token)
  expect(await add('token add ann --role muster:discovery --ttl 1s')).toMatch(/^0 .*of ann, valid until .* is in/)
  await eventually('the expiry', async () => (await muster('token list ann')).includes('expired'))
  expect(await add('token add ann')).toMatch(/^0 .*of ann is in/)
  expect(await muster('token add ann --if-missing')).toMatch(/^2 .*--if-missing needs --out/)
})

test('rejects nested service names, and a token for a user with more roles than --role lists', async () => {
  const { muster, status } = await start()
  const added = await Promise.all(['shop', 'prod/api/v2', 'shop-admin'].map((name) => muster(`service add ${name}`)))
  expect(added.map((said) => said[0])).toEqual(['0', '0', '0'])
  expect(await muster('service add shop/admin')).toMatch(/^1 .*"shop" could read the settings of "shop\/admin"/)
  expect(await muster('service add prod')).toMatch(/^1 .*"prod" could read the settings of "prod\/api\/v2"/)
  await status('PUT', '/auth/users/ann', { user: 'ann', password: 'a', roles: ['root', 'muster:discovery'] })
  expect(await muster('token add ann --role muster:discovery')).toMatch(/^1 .*ann also has role root/)
  expect(await muster('token add ann --role muster:discovery --role root')).toMatch(/^0 muster_/)
})
