/** Tests what a proxy does with Consul's reads while no member answers them. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { expect, onTestFinished, test } from 'vitest'
import { LastResponses } from '../../../src/server/proxy/last-responses.ts'
import { askConsul } from '../../support/consul-rig.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { proxyFor } from '../../support/proxy-rig.ts'

const SHOP = 'kv/config/shop/?recurse'

/** A member that gives every request the `status`, `index`, `body` and `headers` that the test has set. */
async function startMember() {
  const port = await freePort()
  const server = createServer((request, response) => {
    if (request.url.startsWith('/v1/')) member.asked.push(request.url)
    const { status, index, body, headers } = member
    const consulHeaders = { 'X-Consul-Index': index, 'X-Consul-Knownleader': 'true', ...headers }
    response.writeHead(status, { ...consulHeaders, 'Content-Length': body.length }).end(body)
  })
  const start = () => once(server.listen(port, '127.0.0.1'), 'listening')
  const stop = () => server.close().closeAllConnections()
  const member = { url: `http://127.0.0.1:${port}`, status: 200, index: 7, body: 'old', asked: [], start, stop }
  onTestFinished(stop)
  await start()
  return member
}

async function startProxy(members, limits = {}, options = {}) {
  const urls = members.map(({ url }) => url)
  const { url, ...rest } = await proxyFor(urls, { outageLimits: { retryIntervalMs: 10, ...limits }, ...options })
  const metrics = async () => (await fetch(`${url}/metrics`)).text()
  const untilWaiting = (count) =>
    eventually(`${count} waiting`, async () => (await metrics()).includes(`muster_proxy_reads_waiting ${count}\n`))
  const get = (target, init) => askConsul(url, target, init)
  /** The body, or `closed` if there was no response. */
  const bodyOf = (target, init) =>
    get(target, init).then(
      ({ body }) => body,
      () => 'closed',
    )
  return { ...rest, url, metrics, untilWaiting, get, bodyOf }
}

test.for([
  ['is unreachable', 200, (member) => member.stop()],
  ['is unreachable', 404, (member) => member.stop()],
  ['responds with 500', 200, (member) => Object.assign(member, { status: 500, body: 'no leader' })],
])('while the member %s, a read gets its last response of status %i, marked as stale', async ([, status, fail]) => {
  const member = await startMember()
  Object.assign(member, { status, headers: { 'X-Consul-Lastcontact': 4000, 'Content-Security-Policy': 'sandbox' } })
  const { get, metrics, lines } = await startProxy([member])
  await get(SHOP)
  fail(member)
  for (const target of [SHOP, `${SHOP}&stale`, `${SHOP}&index=6`, `${SHOP}&max_stale=1h`]) {
    const { headers, ...response } = await get(target)
    expect(response).toEqual({ status, body: 'old', index: 7 })
    expect(Object.fromEntries(headers)).toMatchObject({
      'x-consul-effective-consistency': 'stale',
      'x-consul-knownleader': 'false',
      'x-consul-lastcontact': expect.toSatisfy((ms) => ms >= 4000),
      'content-security-policy': 'sandbox',
    })
  }
  expect(await metrics()).toContain('muster_proxy_stale_responses_total 4\n')
  expect(lines.filter((line) => line.startsWith('no member answers'))).toHaveLength(1)
})

test('a blocking query waits through an outage, and asks for the rest of its wait as soon as the member is back', async () => {
  const member = await startMember()
  const { get, untilWaiting } = await startProxy([member])
  await get(SHOP)
  member.stop()
  expect(await get(`${SHOP}&index=7&wait=20ms`)).toMatchObject({ body: 'old', index: 7 })
  const blocked = get(`${SHOP}&index=7&wait=5m`)
  await untilWaiting(1)
  await Object.assign(member, { index: 8, body: 'new' }).start()
  expect(await blocked).toMatchObject({ body: 'new', index: 8 })
  const [, waitMs] = /^\/v1\/kv\/config\/shop\/\?recurse=&index=7&wait=(\d+)ms$/.exec(member.asked.at(-1))
  expect(waitMs > 1 && waitMs < 300_000).toBe(true)
})

test('a read waits for the cluster if no last response may answer it', async () => {
  const member = await startMember()
  member.headers = { 'X-Consul-Lastcontact': 4000 }
  let login = 'Bearer own'
  const { bodyOf, untilWaiting } = await startProxy([member], {}, { defaultAuthorization: () => login })
  await bodyOf(SHOP)
  member.stop()
  const others = ['consistent', 'max_stale=3s', 'index=8&wait=1ms', 'token=other', 'keys']
  const reads = [
    ...['kv/config/other/?recurse', ...others.map((more) => `${SHOP}&${more}`)].map((target) => bodyOf(target)),
    ...['x-consul-token', 'authorization'].map((name) => bodyOf(SHOP, { headers: { [name]: 'other' } })),
  ]
  await untilWaiting(reads.length)
  login = 'Bearer other'
  await untilWaiting(reads.push(bodyOf(SHOP)))
  await Object.assign(member, { body: 'new' }).start()
  expect(new Set(await Promise.all(reads))).toEqual(new Set(['new']))
})

test('a proxy that starts during an outage holds a read until it finds a member', async () => {
  const member = await startMember()
  let members = []
  const { bodyOf, untilWaiting } = await startProxy([], {}, { fetchMemberList: async () => ({ members }) })
  const read = bodyOf(SHOP)
  await untilWaiting(1)
  members = [{ peerURLs: [member.url], clientURLs: [member.url] }]
  expect(await read).toBe('old')
})

test('an outage shows in the leader, and in the status of requests that are not reads of Consul', async () => {
  const member = await startMember()
  const { get, url } = await startProxy([member])
  for (const path of ['status/leader', 'agent/self']) await get(path)
  member.status = 501
  expect((await get('catalog/node/a')).status).toBe(501)
  member.stop()
  expect([(await get('status/leader')).body, (await get('agent/self')).body]).toEqual(['', 'old'])
  expect([(await get(SHOP, { method: 'PUT' })).status, (await fetch(`${url}/v2/keys/a`)).status]).toEqual([503, 503])
})

test.for([
  [403, 'no', 'closed'],
  [429, 'later', 'old'],
  [200, 'x'.repeat(2000), 'closed'],
])(
  'after a response with status %i that is not remembered, an older one is served only if it still holds',
  async (row) => {
    const [status, body, expected] = row
    const member = await startMember()
    const { bodyOf } = await startProxy([member], { lastResponsesBytesMax: 8000, waitMsMax: 20 })
    await bodyOf(SHOP)
    Object.assign(member, { status, body, index: 8 })
    expect(await bodyOf(SHOP)).toBe(body)
    member.stop()
    expect(await bodyOf(SHOP)).toBe(expected)
  },
)

test('a lower index is passed over if its member has no leader, and accepted after a restore', async () => {
  const member = await startMember()
  const { get } = await startProxy([member])
  await get(SHOP)
  Object.assign(member, { index: 5, body: 'older', headers: { 'X-Consul-Knownleader': 'false' } })
  expect(await get(SHOP)).toMatchObject({ body: 'old', index: 7 })
  member.headers = {}
  expect(await get(SHOP)).toMatchObject({ body: 'older', index: 5 })
})

test('an unconfirmed denial is served only after the other members have failed', async () => {
  const [cutOff, other] = [await startMember(), await startMember()]
  Object.assign(cutOff, { status: 404, headers: { 'X-Muster-Login': 'unconfirmed' } })
  const { get } = await startProxy([cutOff, other], {}, { failureWaitMs: 0 })
  expect((await get(SHOP)).status).toBe(200)
  other.stop()
  expect((await get('kv/config/application/?recurse')).status).toBe(404)
})

test('a read that cannot wait ends at once, and a client that leaves or a proxy that stops frees its place', async () => {
  const member = await startMember()
  const { bodyOf, untilWaiting, proxy } = await startProxy([member], { waitingMax: 1 })
  await bodyOf(SHOP)
  member.stop()
  const leave = new AbortController()
  void bodyOf('kv/a', { signal: leave.signal })
  await untilWaiting(1)
  expect([await bodyOf('kv/b'), await bodyOf(`${SHOP}&index=7`)]).toEqual(['closed', 'old'])
  leave.abort()
  await untilWaiting(0)
  const last = bodyOf('kv/c')
  await untilWaiting(1)
  await proxy.close(600_000)
  expect(await last).toBe('closed')
})

test('remembers only complete responses, and bounds both those that it keeps and those that are arriving', () => {
  const responses = new LastResponses(8000)
  const record = (key) => responses.record(key, 200, { 'content-length': '1000' })
  const keys = [...'abcdefghi']
  const recorders = keys.map(record)
  expect(recorders.pop()).toBeUndefined()
  for (const recorder of recorders) {
    recorder.write(Buffer.alloc(recorder === recorders.at(-1) ? 999 : 1000))
    recorder.close()
  }
  expect(keys.filter((key) => responses.find(key)).join('')).toBe('cdefg')
  expect(record('j')).toBeDefined()
})
