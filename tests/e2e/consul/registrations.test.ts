/** Tests Consul's registrations at a proxy, against a real member with TLS and tokens. */
import { readdir, readFile, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { scratchDir } from '../../support/scratch.ts'
import { callerAt, openAgentSite, startProgram } from './agent-rig.ts'

const OK = { status: 200, body: '' }
const PASSING_TTL = { TTL: '1h', Status: 'passing' }

/** The proxy may be writing a draft beside them. */
async function savedFiles(folder) {
  return (await readdir(folder)).filter((name) => name.endsWith('.json')).map((name) => join(folder, name))
}

async function savedTexts(folder) {
  return Promise.all((await savedFiles(folder)).map((path) => readFile(path, 'utf8')))
}

test('an instance has the worst status of its checks, and no body or note reaches the store, the disk or the log', async () => {
  const { startProxy, statuses, admin } = await openAgentSite()
  const logged = []
  const note = (...fields) => logged.push(JSON.stringify(fields))
  const { register, put, get, folder } = await startProxy({ log: { debug: note, info: note, warn: note, error: note } })
  const record = async () => (await admin.peek('/services/shop/_meta/one:s1')).value
  const expectNoSecret = async () =>
    expect([await record(), ...logged, ...(await savedTexts(folder))].join()).not.toContain('hunter2')
  const program = await startProgram()
  const http = { ...program.check, Method: 'POST', Header: { 'X-Key': ['a', 'b'] } }
  expect(await register({ ID: 's1', Port: program.port, Checks: [http, { TTL: '1h' }] })).toEqual(OK)
  expect(await statuses()).toEqual({ 'one:s1': 'critical' })
  await expect.poll(async () => (await get('agent/checks'))['service:s1:1'].Status).toBe('passing')
  expect(program.requests[0]).toMatchObject({ method: 'POST', url: '/health', 'x-key': 'a, b' })

  for (const [target, body, status] of [
    ['check/pass/service%3As1%3A2', undefined, 'passing'],
    ['check/fail/service:s1:2?note=hunter2', undefined, 'critical'],
    ['check/update/service:s1:2', { status: 'warning', output: 'hunter2' }, 'warning'],
  ]) {
    expect(await put(target, body)).toEqual(OK)
    expect(await statuses()).toEqual({ 'one:s1': status })
    await expectNoSecret()
  }
  expect((await get('agent/checks'))['service:s1:2']).toMatchObject({ Output: 'hunter2', ServiceID: 's1', Type: 'ttl' })
  expect(await put('check/pass/service:s1:1')).toMatchObject({ status: 500 })

  program.status = 503
  await expect.poll(statuses).toEqual({ 'one:s1': 'critical' })
  expect(JSON.parse(await record())).toMatchObject({ check: `POST ${program.check.HTTP}`, reason: 'status 503' })
  await expectNoSecret()
  program.status = 200
  await expect.poll(statuses).toEqual({ 'one:s1': 'warning' })

  expect(await put('service/deregister/s1')).toEqual(OK)
  expect([await statuses(), await get('agent/services'), await readdir(folder)]).toEqual([{}, {}, []])
})

test("maintenance and an operator's drain are independent, and both outlast a new registration", async () => {
  const { startProxy, statuses, cluster } = await openAgentSite()
  const { register, put, get } = await startProxy()
  await register()
  await put('service/maintenance/shop?enable=true&reason=deploy')
  await register({ Tags: ['v2'] })
  expect(await statuses()).toEqual({ 'one:shop': 'draining' })
  expect((await get('agent/checks'))['_service_maintenance:shop']).toMatchObject({ Notes: 'deploy' })
  await put('service/maintenance/shop?enable=false')
  expect(await statuses()).toEqual({ 'one:shop': 'passing' })

  await cluster.run('muster drain shop one:shop')
  await put('service/maintenance/shop?enable=false')
  await register({ Tags: ['v3'] })
  expect(await statuses()).toEqual({ 'one:shop': 'draining' })
  await cluster.run('muster undrain shop one:shop')
  await expect.poll(statuses).toEqual({ 'one:shop': 'passing' })

  await put('service/maintenance/shop?enable=true')
  await put('service/deregister/shop')
  await register()
  expect(await statuses()).toEqual({ 'one:shop': 'passing' })
})

test('one id on two machines is two instances, also if the machines have the same name', async () => {
  const { startProxy, statuses } = await openAgentSite()
  const proxies = [await startProxy(), await startProxy({ node: 'two' }), await startProxy()]
  const TaggedAddresses = { grpc: { Address: 'grpc://shop:9000', Port: 9000 } }
  for (const [at, { register }] of proxies.entries()) await register({ Address: `10.0.0.${at}`, TaggedAddresses })
  const listed = async () =>
    (await proxies[0].get('health/service/shop?passing')).map(({ Node, Service }) => `${Node.ID} ${Service.ID}`)
  await expect.poll(listed).toEqual(['one shop', 'one shop:10.0.0.2:8080', 'two shop'])
  const filtered = await proxies[0].get(`catalog/service/shop?filter=${encodeURIComponent('ServiceID == "shop"')}`)
  expect(filtered).toMatchObject([{ Node: 'one', ServiceTaggedAddresses: TaggedAddresses }, { Node: 'two' }])

  await proxies[2].put('service/deregister/shop')
  await proxies[0].register({ Name: 'shop', Address: '10.0.0.9' })
  expect(await statuses()).toEqual({ 'one:shop': 'passing', 'two:shop': 'passing' })
})

test("a caller changes and sees only what its token, or else the proxy's, allows", async () => {
  const { startProxy, statuses, statusesOf, tokens, cluster } = await openAgentSite()
  const { register, put, get, lines } = await startProxy()
  const asBilling = `?token=${tokens.billing}`
  const denied = { status: 403, body: 'Permission denied: use a token of the service "billing".\n' }
  const program = await startProgram()
  expect(await register({ Name: 'billing', Check: program.check })).toEqual(denied)
  expect(await register({ Name: 'billing' }, '?token=left-over-from-consul')).toEqual(denied)
  expect(await register({}, asBilling)).toMatchObject({ status: 403 })
  expect(await put('service/register', { Name: 'shop', Port: 80 }, { origin: 'http://example.test' })).toMatchObject({
    status: 403,
  })
  expect([program.requests, await statusesOf('billing'), await statuses()]).toEqual([[], {}, {}])
  expect(lines.filter((line) => line.startsWith('refused a registration'))).toHaveLength(4)

  expect(await register({ Name: 'billing', Check: PASSING_TTL }, asBilling)).toEqual(OK)
  for (const target of [
    'service/deregister/billing',
    'service/maintenance/billing?enable=1',
    'check/fail/service:billing',
  ])
    expect(await put(target), target).toEqual(denied)
  expect(await register({ ID: 'billing' })).toEqual(denied)
  expect(await statusesOf('billing')).toEqual({ 'one:billing': 'passing' })
  expect(await get('agent/services?token=wrong')).toEqual({})
  expect(Object.keys(await get('agent/services'))).toEqual(['billing'])

  // A program that comes back with a new token takes over, and the old token can go.
  await cluster.run('muster token add billing --out new.json')
  const { token } = JSON.parse(cluster.read('new.json'))
  const body = { Name: 'billing', Port: 8080, Check: PASSING_TTL }
  expect(await put('service/register', body, { 'x-consul-token': token })).toEqual(OK)
  expect(await statusesOf('billing')).toEqual({ 'one:billing': 'passing' })
  await cluster.run('muster user remove billing')
  const heartbeat = async () => (await put(`check/warn/service:billing?token=${token}`)).status
  // The first one changes the status, and so waits for a write that the store refuses.
  heartbeat().catch(() => {})
  await expect.poll(async () => (await get('agent/checks'))['service:billing'].Status).toBe('warning')
  await expect.poll(heartbeat).toBe(403)
})

test("a heartbeat goes to the newest instance with that check id, but never from one service to another's", async () => {
  const { startProxy, statuses, statusesOf, tokens } = await openAgentSite()
  const { register, put } = await startProxy()
  const Check = { CheckID: 'alive', TTL: '1h' }
  await register({ ID: 'crashed', Check })
  await register({ ID: 'restarted', Check })
  await register({ Name: 'billing', Check }, `?token=${tokens.billing}`)
  expect(await put('check/pass/alive')).toEqual(OK)
  await expect.poll(statuses).toEqual({ 'one:crashed': 'critical', 'one:restarted': 'passing' })
  await expect.poll(() => statusesOf('billing')).toEqual({ 'one:billing': 'critical' })
})

test('a restart of the proxy changes nothing for callers, and maintenance and tokens outlast it', async () => {
  const { startProxy, statuses, statusesOf, tokens, admin } = await openAgentSite()
  const first = await startProxy()
  const program = await startProgram()
  await first.register({ ID: 'http', Check: { ...program.check, SuccessBeforePassing: 2 } })
  await first.register({ ID: 'ttl', Check: PASSING_TTL })
  await first.register({ ID: 'failed', Check: PASSING_TTL })
  await first.put('check/fail/service:failed')
  await first.register({ ID: 'away' })
  await first.put('service/maintenance/away?enable=true')
  await first.register({ ID: 'leaving' })
  await first.register({ Name: 'billing' }, `?token=${tokens.billing}`)
  const kept = { 'one:http': 'passing', 'one:ttl': 'passing', 'one:failed': 'critical', 'one:away': 'draining' }
  await expect.poll(statuses).toEqual({ ...kept, 'one:leaving': 'passing' })
  await first.proxy.close(0)
  await admin.delete('/services/billing', { recursive: true })
  const { index } = await admin.set('/mark', '')

  const probes = program.requests.length
  const second = await startProxy({ folder: first.folder })
  expect(await second.put('service/deregister/leaving')).toEqual(OK)
  await eventually('two probes', () => program.requests.length > probes + 1)
  expect([await statuses(), await statusesOf('billing')]).toEqual([kept, { 'one:billing': 'passing' }])
  const { events } = await admin.history('/services/shop')
  const removed = events
    .filter(({ action, node }) => node.modifiedIndex > index && action !== 'set')
    .map(({ node }) => node.key)
  expect(removed).toEqual(['/services/shop/one:leaving'])
  for (const path of await savedFiles(first.folder)) expect((await stat(path)).mode & 0o77).toBe(0)
})

test('after a long stop a TTL check waits for a heartbeat, and a damaged file loses only its own instance', async () => {
  const { startProxy, statuses } = await openAgentSite()
  const folder = await scratchDir()
  // The format that later versions must still open.
  const saved = String.raw`{"caller":"","login":"","body":"{\"Name\":\"shop\",\"Port\":80,\"Check\":{\"TTL\":\"1h\",\"Status\":\"passing\"}}","registeredAtMs":1}`
  await writeFile(join(folder, 'a.json'), saved.slice(0, 40))
  await writeFile(join(folder, 'b.json'), saved)
  const { put, lines } = await startProxy({ folder })
  await expect.poll(statuses).toEqual({ 'one:shop': 'critical' })
  await put('check/pass/service:shop')
  expect(await statuses()).toEqual({ 'one:shop': 'passing' })
  expect(lines).toContain('cannot use a saved registration: remove the file, and restart its program')
})

test('programs register, send heartbeats and leave during an outage, and the store has all of it afterwards', async () => {
  const { startProxy, statuses, cluster, member, admin, tokens } = await openAgentSite()
  const { register, put, get, folder } = await startProxy({ limits: { storedMsMax: 100 } })
  await register({ ID: 'old', Check: { TTL: '1h' } })
  await register({ ID: 'leaving' })
  await expect.poll(statuses).toEqual({ 'one:old': 'critical', 'one:leaving': 'passing' })
  await member.end()
  expect([await register({ ID: 'new' }), await put('check/pass/service:old')]).toEqual([OK, OK])
  expect(await put('service/deregister/leaving')).toEqual(OK)
  expect(await put(`service/deregister/old?token=${tokens.billing}`)).toMatchObject({ status: 503 })
  expect(await register({ Name: 'billing' })).toEqual(OK)
  await cluster.startMembers()
  await expect.poll(statuses).toEqual({ 'one:old': 'passing', 'one:new': 'passing' })
  await expect.poll(() => cluster.run('muster status')).toContain('Service "billing" may be running unlisted')
  await expect.poll(async () => Object.keys(await get('agent/services'))).toEqual(['old', 'new'])
  await expect.poll(async () => (await savedTexts(folder)).join()).not.toContain('isUnconfirmed')
  expect(await admin.peek('/services/billing/_meta/one:billing')).toBeUndefined()
})

test("instances outlast a rotation of the proxy's token, and come back after a restore that lacks them", async () => {
  const { cluster, member, statuses } = await openAgentSite()
  const url = `http://127.0.0.1:${await freePort()}`
  const proxy = cluster.start(`musterd --proxy on --name one --proxy-connection shop.json --listen-client-urls ${url}`)
  await proxy.untilOutput(/is ready/)
  const { register, put } = callerAt(url)
  await register({ ID: 'old', Check: { TTL: '1h' } })
  await cluster.run(`old=$(muster token list shop | awk '/shop/ { print $1 }')
    muster token add shop --out new.json && mv new.json shop.json && muster token revoke $old`)
  await expect.poll(() => put('check/pass/service:old')).toEqual(OK)
  await expect.poll(statuses).toEqual({ 'one:old': 'passing' })

  await cluster.run('muster snapshot save backup.snap')
  await register({ ID: 'new' })
  await member.end()
  await cluster.run('rm -r muster-cluster/a/data; muster snapshot restore backup.snap --config-file muster-cluster/a')
  await cluster.startMembers()
  await expect.poll(statuses, { timeout: 60_000 }).toEqual({ 'one:old': 'passing', 'one:new': 'passing' })
})

test('an instance that stays critical is forgotten, and one that recovers in time is not', async () => {
  const { startProxy, statuses } = await openAgentSite()
  const { register, put, get, folder } = await startProxy({ limits: { criticalMsMin: 200, criticalMsDefault: 3000 } })
  const program = await startProgram()
  await register({ ID: 'recovers', Check: program.check })
  await register({ ID: 'patient', Check: { TTL: '1ms', DeregisterCriticalServiceAfter: '1h' } })
  await register({ ID: 'expires', Check: { TTL: '100ms', Status: 'passing', DeregisterCriticalServiceAfter: '1ms' } })
  await register({ ID: 'default', Check: { TTL: '1ms' } })
  await expect.poll(statuses).toEqual({ 'one:recovers': 'passing', 'one:patient': 'critical' })
  expect(Object.keys(await get('agent/services'))).toEqual(['recovers', 'patient'])
  expect(await savedFiles(folder)).toHaveLength(2)
  expect(await put('check/pass/service:expires')).toMatchObject({ status: 500 })
})

test('a registration that cannot be saved, or is one too many, is refused and not listed', async () => {
  const { startProxy, statuses } = await openAgentSite()
  const { register, put, folder } = await startProxy({ limits: { registrationsMax: 1 } })
  await writeFile(folder, '')
  expect(await register()).toEqual({ status: 503, body: expect.stringContaining('--data-dir') })
  expect(await put('service/register', ' '.repeat(200_000))).toMatchObject({ status: 413 })

  const other = await startProxy({ limits: { registrationsMax: 1 } })
  const responses = await Promise.all(['a', 'b', 'c'].map((ID) => other.register({ ID })))
  expect(responses.map(({ status }) => status).sort()).toEqual([200, 503, 503])
  expect(Object.keys(await statuses())).toHaveLength(1)
})

test('a proxy whose data directory is unusable still starts and serves reads', async () => {
  const { cluster } = await openAgentSite()
  const url = `http://127.0.0.1:${await freePort()}`
  const proxy = cluster.start(
    `musterd --proxy on --proxy-connection shop.json --data-dir shop.json/data --listen-client-urls ${url}`,
  )
  await proxy.untilOutput(/is ready/)
  await proxy.untilOutput(/cannot read the saved registrations/)
  const { get, register } = callerAt(url)
  expect(await get('catalog/services')).toEqual({})
  expect(await register()).toMatchObject({ status: 503 })
})

test('an instance without an address gets the one that its proxy advertises', async () => {
  const { cluster } = await openAgentSite()
  const url = `http://127.0.0.1:${await freePort()}`
  const urls = `--listen-client-urls ${url} --advertise-client-urls http://192.0.2.7:8500`
  await cluster.start(`musterd --proxy on --proxy-connection shop.json ${urls}`).untilOutput(/is ready/)
  const { get, register } = callerAt(url)
  await register()
  expect(await get('agent/service/shop')).toMatchObject({ Address: '192.0.2.7' })
})

test('a definition that was saved with a byte-order mark registers', async () => {
  const { put } = await (await openAgentSite()).startProxy()
  expect(await put('service/register', '\ufeff{"name": "shop", "port": 80}\r\n')).toEqual(OK)
})

test('a read-only proxy refuses a registration and names the cure, and so does muster status', async () => {
  const { startProxy, cluster } = await openAgentSite()
  const { register } = await startProxy({ isReadonly: true })
  expect(await register()).toEqual({ status: 501, body: 'This muster proxy is read-only: start it with --proxy on.\n' })
  const status = async () => (await cluster.run('muster status')).replace(/\s+/g, ' ')
  await expect.poll(status).toMatch(/Service "shop" may be running unlisted: 1 .* via 127.0.0.1.* musterd --proxy on/)
})
