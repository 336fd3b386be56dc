/**
 * Tests the DNS server inside a member, which reads the key tree directly. It gives the same answers as `muster dns`, and limits how much
 * it reads for one query.
 */
import { setImmediate as nextPass } from 'node:timers/promises'
import * as fc from 'fast-check'
import { expect, onTestFinished, test, vi } from 'vitest'
import { createFollowedStore } from '../../../src/agents/dns/followed-store.ts'
import { DnsServer } from '../../../src/agents/dns/server.ts'
import { resolveDnsSettings } from '../../../src/agents/dns/settings.ts'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { putRole } from '../../../src/auth/records.ts'
import { ReadBudget } from '../../../src/catalog/read-budget.ts'
import { GuestServices } from '../../../src/server/catalog/guest-services.ts'
import { GuestSkydns } from '../../../src/server/catalog/guest-skydns.ts'
import { MemberCatalog } from '../../../src/server/catalog/member-catalog.ts'
import { ReadThrottle } from '../../../src/server/catalog/read-throttle.ts'
import { askUdp } from '../../support/dns-rig.ts'
import { eventually } from '../../support/eventually.ts'
import { FakeMember } from '../../support/fake-member.ts'
import { startHttp } from '../../support/http-member.ts'
import { clientOf } from '../../support/odd-server.ts'
import { cases } from '../../support/search.ts'
import { command } from '../../support/store-rig.ts'

const SETTINGS = resolveDnsSettings({ listen: '127.0.0.1:0', domain: 'muster,sky' })

async function serve(store) {
  const server = await DnsServer.open(SETTINGS, store, SILENT_LOG)
  onTestFinished(() => server.close())
  const ask = async (name) => {
    const { rcode, answers } = await askUdp(server.addresses[0].port, name, 'A', { edns: 4096 })
    return [rcode, ...answers.map(({ data }) => data).sort()].join(' ')
  }
  await eventually('the names', async () => (await ask('muster')) === 'NOERROR')
  return ask
}

function serveMember({ store }, onTruncated = () => {}) {
  const catalog = new MemberCatalog(store, { spareBytes: 2 ** 20, onTruncated })
  onTestFinished(() => catalog.drop())
  return serve({
    openServices: (signal, onChange) => new GuestServices(catalog, store, signal, onChange),
    openSkydns: (signal, onChange) => new GuestSkydns(store, signal, onChange),
    scheduler: new ReadThrottle(onTruncated),
    onTooManyServices: onTruncated,
  })
}

const host = (n, more = {}) => JSON.stringify({ host: `10.0.${n >> 8}.${n & 255}`, port: 80, ...more })

test('a member and `muster dns` give the same answers for arbitrary SkyDNS records', async () => {
  const path = (...parts) => fc.array(fc.constantFrom(...parts), { minLength: 1, maxLength: 3 })
  const keys = fc.array(path('a', 'b', '_t'), { maxLength: 8 })
  const names = fc.array(path('a', 'b', '_t', '*'), { minLength: 15, maxLength: 15 })
  const property = fc.property(keys, names, async (paths, asked) => {
    const member = new FakeMember()
    for (const [n, parts] of paths.entries()) member.apply(command.set(`/skydns/sky/${parts.join('/')}`, host(n)))
    const http = await startHttp({}, member)
    onTestFinished(() => http.close())
    const agent = await serve(createFollowedStore(clientOf([`http://127.0.0.1:${http.port}`]), '/services', SILENT_LOG))
    const own = await serveMember(member)
    for (const name of asked.map((parts) => `${parts.join('.')}.sky`))
      expect(await own(name), name).toBe(await agent(name))
  })
  await fc.assert(property, { numRuns: cases(50) })
})

test("answers for SkyDNS records reflect writes and the guest's read permissions", async () => {
  const member = new FakeMember()
  const ask = await serveMember(member)
  for (const n of [1, 2]) {
    for (const name of ['web', '_tcp/web']) member.apply(command.set(`/skydns/sky/${name}`, host(n)))
    expect([await ask('web.sky'), await ask('web._tcp.sky')]).toEqual(Array(2).fill(`NOERROR 10.0.0.${n}`))
  }
  const puts = [
    putRole({ role: 'guest', permissions: { kv: { read: [], write: [] } } }),
    { key: 'enabled', value: 'true' },
  ]
  member.apply({ kind: 'auth', prevAuthIndex: 0, puts })
  expect([await ask('web.sky'), await ask('web._tcp.sky')]).toEqual(['NXDOMAIN', 'NXDOMAIN'])
})

test.for(['/services/big', '/skydns/sky/big'])(
  'returns a partial answer, and never a false NXDOMAIN, when %s exceeds the read budget',
  async (directory) => {
    const member = new FakeMember()
    const text = 'x'.repeat(60_000)
    for (let n = 1000; n < 1200; n += 1) member.apply(command.set(`${directory}/${n}`, host(n, { text })))
    member.apply(command.set('/services/small/1', host(1)))
    const onTruncated = vi.fn()
    const ask = await serveMember(member, onTruncated)
    expect([await ask('small.service.muster'), await ask('2.small.service.muster')]).toEqual([
      'NOERROR 10.0.0.1',
      'NXDOMAIN',
    ])
    expect(onTruncated).not.toHaveBeenCalled()
    const isService = directory.startsWith('/services')
    expect((await ask(isService ? 'big.service.muster' : 'big.sky')).split(' ')).toHaveLength(1 + 138)
    expect(onTruncated).toHaveBeenCalled()
    if (isService) expect(await ask('1199.big.service.muster')).toBe('SERVFAIL')
  },
)

test('after a large read, later queries are throttled, and rejected once the queue is full', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const turns = new ReadThrottle(() => {})
  let done = 0
  const large = (budget) => {
    budget.take('x'.repeat(2 ** 20))
    return ++done
  }
  const answers = Array.from({ length: 1002 }, () => turns.schedule(large, 'refused'))
  expect([done, answers.at(-1)]).toEqual([1, 'refused'])
  await nextPass()
  expect(done).toBe(1)
  vi.advanceTimersToNextTimer()
  expect(done).toBe(2)
  for (let pass = 2; pass < 1001; pass += 1) {
    await nextPass()
    vi.advanceTimersToNextTimer()
  }
  expect(await answers.at(-2)).toBe(1001)
})

test('a record with many short tags uses more read budget than its length suggests', () => {
  const costOf = (fields) => {
    const budget = new ReadBudget()
    budget.take(host(1, fields))
    return budget.usedChars
  }
  expect(costOf({ tags: Array(256).fill('t') })).toBeGreaterThan(5 * costOf({ text: 'x'.repeat(1024) }))
})
