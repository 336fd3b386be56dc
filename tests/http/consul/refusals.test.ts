/** Tests how a member refuses Consul's registration API, and what it remembers of the attempts. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { REFUSAL_LIMITS, RefusedRegistrations } from '../../../src/http/consul/refusals.ts'
import { hasInstances } from '../../../src/server/catalog/service-keys.ts'
import { FakeMember } from '../../support/fake-member.ts'
import { startHttp } from '../../support/http-member.ts'

const PROXY_ERROR = 'This is muster, not Consul: point the program at a local "musterd --proxy on".\n'

async function rig() {
  const member = new FakeMember()
  const warn = vi.fn()
  const refusals = new RefusedRegistrations({ warn }, (name) => hasInstances(member.store.tree, name))
  const http = await startHttp({ consul: { refusals, datacenter: 'dc1' } }, member)
  onTestFinished(() => http.close())
  const send = async (path: string, init: RequestInit) => {
    const response = await fetch(`http://127.0.0.1:${http.port}/v1/${path}`, { duplex: 'half', ...init })
    return [response.status, await response.text()]
  }
  return {
    refusals,
    warn,
    send,
    register: (body: RequestInit['body'], headers = {}) =>
      send('agent/service/register?token=', { method: 'PUT', body, headers }),
    record: (service: string) => refusals.record({ service, address: '10.0.0.7', forwardedFor: null }),
    names: () => refusals.list().map(({ service }) => service),
    set: (path: string) => member.apply({ kind: 'set', path, value: '10.0.0.1:80', dir: false, refresh: false }),
  }
}

function fakeClocks(): void {
  vi.useFakeTimers({ toFake: ['Date', 'performance'] })
  onTestFinished(() => void vi.useRealTimers())
}

test("each of the agent's other routes gets a hint that works, and is short enough for the npm client", async () => {
  const { send, refusals } = await rig()
  for (const [method, path, hint] of [
    ['PUT', 'agent/service/deregister/a', PROXY_ERROR],
    ['PUT', 'agent/service/maintenance/a?enable=true', PROXY_ERROR],
    ...['pass', 'warn', 'fail', 'update'].map((verb) => ['PUT', `agent/check/${verb}/service:a`, PROXY_ERROR]),
    ['GET', 'agent/services', PROXY_ERROR],
    ['GET', 'agent/checks', PROXY_ERROR],
    ['GET', 'agent/service/register', PROXY_ERROR],
    ['GET', 'agent/service/a', '/v1/health/service'],
    ['PUT', 'agent/check/register', "into the service's registration"],
    ['PUT', 'agent/check/deregister/a', 'without the check'],
    ['PUT', 'agent/maintenance', 'muster drain'],
    ['PUT', 'catalog/register', 'muster register'],
  ]) {
    const [status, text] = await send(path, { method })
    expect([status, text], path).toEqual([501, expect.stringContaining(hint)])
    expect(text.length, path).toBeLessThan(80)
  }
  expect(refusals.total).toBe(0)
})

test.for([
  ['JSON', '{"ID":"a","Name":"shop"}', { 'content-type': 'application/json' }, 'shop'],
  ['a lower-case field as plain text', '{"name":"café"}', { 'content-type': 'text/plain' }, 'café'],
  ['no content type', Buffer.from('{"Name":"shop"}'), {}, 'shop'],
  ['chunks', ReadableStream.from([Buffer.from('{"Name":'), Buffer.from('"shop"}')]), {}, 'shop'],
  ['a long name', JSON.stringify({ Name: 'x'.repeat(5000) }), {}, 'x'.repeat(REFUSAL_LIMITS.nameCharsMax)],
  ['a body over the limit', JSON.stringify({ Name: 'x'.repeat(REFUSAL_LIMITS.bodyBytesMax) }), {}, ''],
  ['a name that is not text', '{"Name":{}}', {}, ''],
  ['null', 'null', {}, ''],
  ['invalid JSON', '{', {}, ''],
  ['no body', undefined, {}, ''],
])('a registration with %s gets status 501 and is counted', async ([, body, headers, service]) => {
  const { register, refusals } = await rig()
  expect(await register(body, headers)).toEqual([501, PROXY_ERROR])
  expect(refusals.list()).toMatchObject([{ service, address: '127.0.0.1', forwardedFor: null, count: 1 }])
})

test('takes the last entry of X-Forwarded-For, and only if it is an address', async () => {
  const { register, refusals } = await rig()
  for (const header of ['10.0.0.1, ::ffff:10.0.0.2', '10.0.0.2', 'run this', `fe80::1%${'x'.repeat(100)}`])
    await register('{}', { 'x-forwarded-for': header })
  expect(refusals.list()).toMatchObject([
    { forwardedFor: '10.0.0.2', count: 2 },
    { forwardedFor: null, count: 2 },
  ])
})

test('a flood drops the least recent entries and is throttled in the log, but is counted in full', async () => {
  const { record, names, refusals, warn } = await rig()
  fakeClocks()
  for (let at = 0; at < 100; at += 1) for (const name of ['shop', `s${at}`]) record(name)
  expect(names()).toHaveLength(REFUSAL_LIMITS.entriesMax)
  expect(refusals.list().slice(-2)).toMatchObject([{ service: 'shop', count: 100 }, { service: 's99' }])
  expect([refusals.total, warn.mock.calls.length]).toEqual([200, REFUSAL_LIMITS.logLinesMax])
  vi.advanceTimersByTime(REFUSAL_LIMITS.logWindowMs)
  record('later')
  expect(warn.mock.lastCall).toMatchObject([{ service: 'later', total: 201 }, expect.stringContaining('--proxy on')])
})

test('an entry ends when its service gets a first instance, or else 24 hours after the last attempt', async () => {
  const { record, names, set } = await rig()
  fakeClocks()
  set('/services/old/a')
  const staying = ['old', 'team', '', '/', '../new']
  for (const name of ['new', ...staying]) record(name)
  for (const path of ['new/a', 'old/b', 'team/nested/a', 'stray']) set(`/services/${path}`)
  vi.advanceTimersByTime(REFUSAL_LIMITS.ageMsMax - 1)
  expect(names()).toEqual(staying)
  record('old')
  vi.advanceTimersByTime(1)
  expect(names()).toEqual(['old'])
})
