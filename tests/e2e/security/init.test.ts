/** Tests `muster init` and the commands that grant access to the cluster that it creates. */

import { X509Certificate } from 'node:crypto'
import { readdirSync, renameSync, statSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { issueCertificate } from '../../../src/server/tls/issue.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { initCluster, seatOf } from '../../support/init-cluster.ts'
import { isInstalled } from '../../support/installed.ts'
import { visit } from '../../support/tls-rig.ts'

const DAY_MS = 86_400_000

test('guests are denied from the very first request, even when only a majority of members has started', async () => {
  const { seats, startMembers, connect, run } = await initCluster()
  const guest = connect(undefined, { auth: undefined, syncMs: 0 })
  const statuses = new Set()
  const trying = eventually('an answer to a guest', async () => {
    for (const { url } of seats.slice(0, 2)) {
      const { status } = await guest.request('PUT', '/v2/keys/early?value=1', { endpoint: url, attemptsMax: 1 })
      statuses.add(status)
    }
    return statuses.has(401)
  })
  await startMembers(['a', 'b'])
  await trying
  expect([...statuses].filter((status) => status < 500)).toEqual([401])
  expect(await run('muster ls /; muster token list | wc -l')).toBe('2\n')
})

test('init makes secrets owner-only, never overwrites them, and limits the peer port to peer certificates', async () => {
  const { seats, startMembers, attempt, read, path, run } = await initCluster(['a'])
  const files = readdirSync(path('muster-cluster'), { recursive: true }).map((name) => `muster-cluster/${name}`)
  const secrets = files.filter(
    (file) => statSync(path(file)).isDirectory() || /PRIVATE KEY|muster_[0-9a-f]{48}/.test(read(file)),
  )
  expect(secrets).toHaveLength(7)
  expect(secrets.filter((file) => (statSync(path(file)).mode & 0o077) !== 0)).toEqual([])
  const ca = { cert: read('muster-cluster/admin/ca.pem'), key: read('muster-cluster/admin/ca-key.pem') }
  expect(await attempt('muster init z=10.0.0.9')).toEqual({
    code: 1,
    text: expect.stringContaining('is left as it is'),
  })
  expect(read('muster-cluster/admin/ca-key.pem')).toBe(ca.key)
  await run(
    'openssl verify -x509_strict -purpose sslserver -CAfile muster-cluster/admin/ca.pem muster-cluster/a/server.pem',
  )

  await startMembers()
  const life = { notBeforeMs: Date.now() - DAY_MS, notAfterMs: Date.now() + DAY_MS }
  const leaf = { purposes: ['client', 'server'], hosts: ['127.0.0.1'] }
  const ofClient = await issueCertificate({ curve: 'P-256', subject: ['commonName', 'a'], ...life, leaf }, ca)
  const pairIn = (file) => ({ cert: read(`muster-cluster/a/${file}`), key: read(`muster-cluster/a/${file}`) })
  const answers = []
  for (const shown of [{}, ofClient, pairIn('server.pem'), pairIn('peer.pem')])
    answers.push((await visit(seats[0].peerPort, { ...shown, rejectUnauthorized: false })).body !== '')
  expect(answers).toEqual([false, false, false, true])
})

test.for([
  'a',
  'admin=10.0.0.1',
  '../a=10.0.0.1',
  'a=0.0.0.0',
  'a=10.0.0.300',
  'a=https://10.0.0.1',
  'a=10.0.0.1:70000',
  'a=10.0.0.1 A=10.0.0.2',
  'a=10.0.0.1 b=10.0.0.1:2380',
])('init %s is a usage error, and writes nothing', async (words) => {
  const { attempt } = await initCluster(['a'])
  expect((await attempt(`muster init --dir other ${words}`)).code).toBe(2)
  expect((await attempt('ls other')).code).not.toBe(0)
})

test('status warns before a certificate expires, and init --renew clears the warning without a restart', async () => {
  const { seats, startMembers, attempt, read, path, run } = await initCluster(['a'])
  const ca = { cert: read('muster-cluster/admin/ca.pem'), key: read('muster-cluster/admin/ca-key.pem') }
  const life = { notBeforeMs: Date.now() - 350 * DAY_MS, notAfterMs: Date.now() + 15 * DAY_MS }
  const old = await issueCertificate(
    { curve: 'P-256', subject: ['commonName', 'a'], ...life, leaf: { purposes: ['server'], hosts: ['127.0.0.1'] } },
    ca,
  )
  writeFileSync(path('muster-cluster/a/server.pem'), old.cert + old.key)
  await startMembers()
  expect((await attempt('muster status')).text).toMatch(/certificate\s+of\s+the\s+client\s+port\s+expires\s+at/)
  await run('muster init --renew')
  await eventually('a healthy cluster', async () => (await attempt('muster status')).code === 0)
  const { serial } = await visit(seats[0].port, { ca: ca.cert })
  expect(serial).toBe(new X509Certificate(read('muster-cluster/a/server.pem')).serialNumber.toLowerCase())
})

test("init --add creates a member folder that works when moved and with the container image's default variables", async () => {
  const { startMembers, run, start, path, attempt, connect } = await initCluster()
  const members = await startMembers(undefined, '--log-level error')
  const seat = await seatOf('d')
  await run(`muster set /k v; muster init --add ${seat.word}`)
  expect(await attempt(`muster init --add ${seat.word}`)).toEqual({ code: 1, text: expect.stringContaining('exists') })
  renameSync(path('muster-cluster/d'), path('elsewhere'))
  const image = 'export ETCD_DATA_DIR=volume ETCD_LISTEN_CLIENT_URLS=http://127.0.0.1:1 MUSTER_CONFIG_FILE=elsewhere\n'
  await start(`${image}exec musterd`).untilOutput(/^musterd is ready/m)
  expect(await run(`${image}muster healthcheck; ls volume`)).toMatch(/^healthy: https.*\ncluster.json/)
  expect((await connect().get('/k', { endpoint: seat.url })).node.value).toBe('v')
  expect(await run('muster init --renew')).toMatch(/Copy muster-cluster\/d .*server.pem.*peer.pem/)
  expect(members.map(({ stderr }) => stderr).join()).toMatch(/audit=member.added by=root .*peerURLs=/)
})

test('every agent works with the connection file from `service add`, and picks up a rotated token', async () => {
  const { startMembers, run, start, attempt, connect, read } = await initCluster(['a'])
  await startMembers()
  await run(
    `muster service add shop --out shop.json; echo 'greeting: hi' | muster apply - --format yaml --prefix /config/shop`,
  )
  await run(
    `muster set /config/shop-admin/password s; mkdir -p c/conf.d c/templates; echo '{{getv "/greeting"}}' > c/templates/t`,
  )
  await run(`printf '[template]\\nsrc="t"\\ndest="out"\\nprefix="/config/shop"\\nkeys=["/"]\\n' > c/conf.d/t.toml`)
  const shop = (words) => start(`MUSTER_CONNECTION=shop.json exec muster ${words}`)
  const dnsPort = await freePort()
  const env = shop(`env /config/shop --group shop --settle 100ms -- sh -c 'echo says $GREETING; exec sleep 600'`)
  const agents = [
    env,
    shop('register shop --host 127.0.0.1 --port 80 --ttl 9'),
    shop('render --confdir c'),
    shop(`dns --listen 127.0.0.1:${dnsPort}`),
  ]
  const follows = async (greeting) => {
    await run(`echo 'greeting: ${greeting}' | muster apply - --format yaml --prefix /config/shop --wait --group shop`)
    await env.untilOutput(new RegExp(`says ${greeting}`))
    await eventually('the file', () => read('out') === `${greeting}\n`)
    await eventually(
      'DNS',
      async () => (await run(`dig +short -p ${dnsPort} @127.0.0.1 shop.service.muster`)) === '127.0.0.1\n',
    )
  }
  await env.untilOutput(/says hi/)
  await follows('hello')
  expect(await run('muster --connection shop.json discover shop')).toContain('127.0.0.1:80')
  for (const words of [
    'get /config/shop-admin/password',
    'set /config/shop/greeting x',
    'set /services/other/1 x',
    'token list',
  ])
    expect((await attempt(`muster --connection shop.json ${words}`)).text).toContain('Insufficient credentials')

  const { id } = JSON.parse(await run('muster token list shop --json'))
  await run(`muster service add shop --out shop.json; muster token revoke ${id}`)
  await follows('again')
  const root = connect()
  const { index } = await root.get('/')
  await eventually('a renewal', async () => (await root.get('/services/shop')).node.nodes[0].modifiedIndex > index)
  expect(agents.map(({ exit }) => exit)).toEqual(agents.map(() => undefined))
})

test('the CLI picks credentials by precedence, and refuses to overwrite unrelated files or existing users', async () => {
  const { startMembers, run, attempt, seats, read } = await initCluster(['a'])
  await startMembers()
  await run('muster user add ann:old; muster token add ann > ann.token; muster set /k v; echo precious > notes')
  const fails = async (commands, text) =>
    expect(await attempt(commands)).toEqual({
      code: expect.toSatisfy((code) => code > 0),
      text: expect.stringContaining(text),
    })
  for (const login of [
    'MUSTER_TOKEN=$(cat ann.token) muster',
    'muster --token-file <(cat ann.token)',
    'MUSTER_USERNAME=ann:old muster',
  ])
    await fails(`${login} get /k`, 'Insufficient credentials')
  expect(await run('MUSTER_USERNAME=ann:old muster --connection <(cat $MUSTER_CONNECTION) get /k')).toBe('v\n')
  await fails(`muster --endpoints http://127.0.0.1:${seats[0].port} get /k`, 'without TLS')
  await fails(
    `muster --connection '' --cacert muster-cluster/admin/ca.pem --endpoints ${seats[0].url} status`,
    'hint: authentication is enabled',
  )
  await fails('muster --connection notes get /k', 'notes is not a connection file')
  await fails('muster token add ann --out notes', 'notes is not a connection file')
  expect(read('notes')).toBe('precious\n')
  await fails('muster service add ann', 'the user ann exists without role service:ann')
  await fails('muster token add nobody', 'there is no user "nobody"')
  await fails('muster token revoke $(cat ann.token)', 'expected the id of a token')
  await fails(
    `musterd --proxy on --proxy-connection $MUSTER_CONNECTION --listen-client-urls http://192.0.2.1:1`,
    'listen on loopback',
  )
  expect(await run('echo new | muster -u ann:old user passwd ann')).toContain('Password updated')
  await fails('echo x | muster -u ann:new user passwd root', 'Insufficient credentials')

  await run(`echo 'users: {bob: [muster:monitor]}' > access.yaml`)
  const plan = await attempt('muster access apply access.yaml --prune --dry-run')
  expect(plan).toEqual({
    code: 3,
    text: expect.stringMatching(/^\+ user bob\n {4}\+ role muster:monitor\n- user ann\n- token \w+\n/),
  })
  expect(await run('muster access apply access.yaml --prune; muster access apply access.yaml --dry-run')).toMatch(
    /Made 3 changes.\nNothing to change.\n$/,
  )
})

test.runIf(isInstalled('etcdctl'))('etcdctl and Consul clients can authenticate with a token', async () => {
  const { startMembers, run, seats } = await initCluster(['a'])
  await startMembers()
  const token = (await run('muster service add shop')).trim()
  await run('muster set /config/shop/colour blue; muster set /services/shop/1 10.0.0.1:80')
  const [{ url }, ca] = [seats[0], 'muster-cluster/admin/ca.pem']
  expect(
    await run(`ETCDCTL_API=2 etcdctl --endpoints ${url} --ca-file ${ca} -u shop:${token} ls -r /config/shop`),
  ).toBe('/config/shop/colour\n')
  for (const login of [`-H 'X-Consul-Token: ${token}'`, `-H 'Authorization: Bearer ${token}'`, `-G -d token=${token}`])
    expect(await run(`curl -fsS --noproxy '*' --cacert ${ca} ${login} ${url}/v1/catalog/services`)).toContain('"shop"')
})

test('100 tokens can be created and revoked concurrently through all members', async () => {
  const { startMembers, run, seats } = await initCluster(['a', 'b', 'c'])
  await startMembers()
  const token = (await run('muster token add root')).trim()
  const curl = `curl -sS --noproxy '*' --cacert muster-cluster/admin/ca.pem -H 'Authorization: Bearer ${token}' -Z --parallel-immediate --parallel-max 100`
  const urlOf = (at) => `${seats[at % seats.length].url}/muster/v1/tokens`
  const added = await run(`${curl} -d '{"user":"root"}' ${Array.from({ length: 100 }, (_, at) => urlOf(at)).join(' ')}`)
  const ids = [...added.matchAll(/"id":"(\w+)"/g)].map(([, id]) => id)
  expect(new Set(ids).size).toBe(100)
  await run(`${curl} -X DELETE ${ids.map((id, at) => `${urlOf(at)}/${id}`).join(' ')}`)
  const left = await run('muster token list')
  expect(ids.filter((id) => left.includes(id))).toEqual([])
})
