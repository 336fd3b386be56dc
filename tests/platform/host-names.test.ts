/** Look-ups that are slow, hang or fail. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { HostNames } from '../../src/platform/host-names.ts'

function resolver() {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const asked = []
  const names = new HostNames((host) => new Promise((answer, fail) => asked.push({ host, answer, fail })))
  const learn = async (host, ms) => {
    const found = names.addressesOf(host)
    await vi.advanceTimersByTimeAsync(ms)
    asked.pop().answer([host])
    await found
    await vi.advanceTimersByTimeAsync(1000)
  }
  return { names, asked, learn }
}

test('a slow look-up outlives the attempt that began it, and serves the next', async () => {
  const { names, asked } = resolver()
  const first = names.prepare('http://a:1', 3000).catch((error) => error.message)
  await vi.advanceTimersByTimeAsync(5000)
  expect(await first).toMatch(/look-up of a has not finished/)
  const second = names.addressesOf('a')
  asked[0].answer(['found'])
  expect([await second, asked.length, names.slowCount]).toEqual([['found'], 1, 1])
})

test.each([
  ['hangs', () => {}, 'a'],
  ['fails', ({ fail }) => fail(new Error('EAI_AGAIN')), 'a'],
  ['has moved', ({ answer }) => answer(['new']), 'new'],
])('a name that %s gives the last good address', async (_, react, address) => {
  const { names, asked, learn } = resolver()
  await learn('a', 0)
  const found = names.addressesOf('a')
  await vi.advanceTimersByTimeAsync(0)
  react(asked[0])
  await vi.advanceTimersByTimeAsync(250)
  expect(await found).toEqual([address])
})

test('slow names share one thread, and a quick one does not wait for them', async () => {
  const { names, asked, learn } = resolver()
  for (const host of ['a', 'b']) await learn(host, 5000)
  for (const host of ['a', 'b', 'quick']) void names.addressesOf(host)
  await vi.advanceTimersByTimeAsync(0)
  expect(asked.map(({ host }) => host)).toEqual(['a', 'quick'])
})
