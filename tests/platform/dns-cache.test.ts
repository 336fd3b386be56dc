/** Tests the DNS cache with lookups that are slow, hang or fail. */
import dns from 'node:dns'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { connectTo } from '../../src/agents/ambassador/relay.ts'
import { HostResolver } from '../../src/agents/dns/hosts.ts'
import { DnsCache } from '../../src/platform/dns-cache.ts'

function resolver() {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const asked = []
  const names = new DnsCache((host) => new Promise((answer, fail) => asked.push({ host, answer, fail })))
  const learn = async (host, ms) => {
    const found = names.addressesOf(host)
    await vi.advanceTimersByTimeAsync(ms)
    asked.pop().answer([host])
    await found
    await vi.advanceTimersByTimeAsync(1000)
  }
  return { names, asked, learn }
}

test('a slow lookup continues after its caller times out, and serves the next caller', async () => {
  const { names, asked } = resolver()
  const first = names.preResolve('http://a:1', 3000).catch((error) => error.message)
  await vi.advanceTimersByTimeAsync(5000)
  expect(await first).toMatch(/look-up of a has not finished/)
  const second = names.addressesOf('a')
  asked[0].answer(['found'])
  expect([await second, asked.length, names.timedOutCount]).toEqual([['found'], 1, 1])
})

test.each([
  ['hangs', () => {}, 'a'],
  ['fails', ({ fail }) => fail(new Error('EAI_AGAIN')), 'a'],
  ['returns a new address', ({ answer }) => answer(['new']), 'new'],
])('returns the most recent successful result when a host name lookup %s', async (_, react, address) => {
  const { names, asked, learn } = resolver()
  await learn('a', 0)
  const found = names.addressesOf('a')
  await vi.advanceTimersByTimeAsync(0)
  react(asked[0])
  await vi.advanceTimersByTimeAsync(250)
  expect(await found).toEqual([address])
})

test('slow host names are resolved one at a time, and a fast name does not wait for them', async () => {
  const { names, asked, learn } = resolver()
  for (const host of ['a', 'b']) await learn(host, 5000)
  for (const host of ['a', 'b', 'quick']) void names.addressesOf(host)
  await vi.advanceTimersByTimeAsync(0)
  expect(asked.map(({ host }) => host)).toEqual(['a', 'quick'])
})

const failure = (code) => Object.assign(new Error(code), { code })

test('after ENOTFOUND, instance lookups fail until the name resolves again, but member lookups use the cache', async () => {
  const { names, asked, learn } = resolver()
  await learn('a', 0)
  const after = async (react) => {
    const both = Promise.all([names.addressesOfInstance('a').catch(({ code }) => code), names.addressesOf('a')])
    await vi.advanceTimersByTimeAsync(0)
    react(asked.pop())
    return (await both).join()
  }
  expect(await after(({ fail }) => fail(failure('EAI_AGAIN')))).toBe('a,a')
  expect(await after(({ fail }) => fail(failure('ENOTFOUND')))).toBe('ENOTFOUND,a')
  expect(await after(({ fail }) => fail(failure('EAI_AGAIN')))).toBe('EAI_AGAIN,a')
  expect(await after(({ answer }) => answer(['new']))).toBe('new,new')
})

function systemLookup() {
  const lookup = vi.spyOn(dns.promises, 'lookup').mockResolvedValue([{ address: '127.0.0.1', family: 4 }])
  onTestFinished(() => lookup.mockRestore())
  return lookup
}

test('does not connect to the cached address of a host name that was removed from DNS', async () => {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const lookup = systemLookup()
  const instance = { host: 'removed.test', port: server.address().port }
  const fault = () =>
    connectTo(instance, 5000, new AbortController().signal).then(
      (socket) => void socket.destroy(),
      ({ code }) => code,
    )
  expect(await fault()).toBeUndefined()
  lookup.mockRejectedValue(failure('ENOTFOUND'))
  await expect.poll(fault).toBe('ENOTFOUND')
})

test('the DNS agent drops a host even if its ENOTFOUND result arrives after the timeout', async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const lookup = systemLookup()
  const hosts = new HostResolver([])
  const next = async () => (await Promise.all([hosts.lookUp('late.test', 4), vi.advanceTimersByTimeAsync(20_000)]))[0]
  expect(await next()).toEqual(['127.0.0.1'])
  const [late, later] = [Promise.withResolvers(), Promise.withResolvers()]
  // Slow names wait for each other, in the next test file too.
  onTestFinished(() => later.resolve([]))
  lookup.mockReturnValueOnce(late.promise).mockReturnValue(later.promise)
  expect(await next()).toEqual(['127.0.0.1'])
  late.reject(failure('ENOTFOUND'))
  await vi.advanceTimersByTimeAsync(0)
  expect(await next()).toEqual([])
})
