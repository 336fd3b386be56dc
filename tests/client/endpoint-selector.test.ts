/** Tests the member selection logic that the client, the proxies and the CLI share. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { EndpointSelector, shuffled } from '../../src/client/failover/endpoint-selector.ts'

function choiceOf(...urls) {
  vi.useFakeTimers({ toFake: ['performance'] })
  onTestFinished(() => vi.useRealTimers())
  return new EndpointSelector(urls, () => 5000)
}

test('avoids a failed member for 5 seconds and then keeps preferring the next member', () => {
  const choice = choiceOf('a', 'b', 'c')
  expect([choice.markFailed('a'), choice.markFailed('a')]).toEqual([true, false])
  vi.advanceTimersByTime(4999)
  expect(choice.isAvoided('a')).toBe(true)
  vi.advanceTimersByTime(1)
  expect([choice.isAvoided('a'), choice.ordered()]).toEqual([false, ['b', 'c', 'a']])
})

test('orders a failed member last until it responds successfully', () => {
  const choice = choiceOf('a', 'b', 'c')
  choice.markFailed('a')
  choice.use('c')
  choice.use('gone')
  vi.advanceTimersByTime(5000)
  expect(choice.ordered()).toEqual(['c', 'b', 'a'])
  choice.markFailed('a')
  choice.markHealthy('a')
  expect(choice.ordered()).toEqual(['c', 'a', 'b'])
})

test('keeps the order of existing members when the list is updated, so that reads stay monotonic', () => {
  const choice = choiceOf('b', 'c')
  choice.set(['a', 'c', 'b', 'd'])
  expect(choice.all).toEqual(['b', 'c', 'a', 'd'])
  choice.markFailed('c')
  choice.set(['a'])
  choice.set(['a', 'c'])
  expect(choice.isAvoided('c')).toBe(false)
})

test('any member can come first in a shuffled list', () => {
  expect(new Set(Array.from({ length: 200 }, () => shuffled(['a', 'b', 'c'])[0])).size).toBe(3)
})

test('keeps at most 100 members', () => {
  expect(choiceOf(...Array.from({ length: 150 }, (_, at) => `u${at}`)).all).toHaveLength(100)
})
