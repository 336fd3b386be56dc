/** The choice of a member that the client, the proxies and the tool share. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { EndpointSelector, shuffled } from '../../src/client/failover/endpoint-selector.ts'

function choiceOf(...urls) {
  vi.useFakeTimers({ toFake: ['performance'] })
  onTestFinished(() => vi.useRealTimers())
  return new EndpointSelector(urls, () => 5000)
}

test('one that failed is avoided for a while, and not returned to while the next works', () => {
  const choice = choiceOf('a', 'b', 'c')
  expect([choice.markFailed('a'), choice.markFailed('a')]).toEqual([true, false])
  vi.advanceTimersByTime(4999)
  expect(choice.isAvoided('a')).toBe(true)
  vi.advanceTimersByTime(1)
  expect([choice.isAvoided('a'), choice.ordered()]).toEqual([false, ['b', 'c', 'a']])
})

test('one that failed stays behind the others until it answers', () => {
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

test('those that stay keep their places, so that reads do not go back in time', () => {
  const choice = choiceOf('b', 'c')
  choice.set(['a', 'c', 'b', 'd'])
  expect(choice.all).toEqual(['b', 'c', 'a', 'd'])
  choice.markFailed('c')
  choice.set(['a'])
  choice.set(['a', 'c'])
  expect(choice.isAvoided('c')).toBe(false)
})

test('a shuffled list begins with any member', () => {
  expect(new Set(Array.from({ length: 200 }, () => shuffled(['a', 'b', 'c'])[0])).size).toBe(3)
})

test('no more than 100 are remembered', () => {
  expect(choiceOf(...Array.from({ length: 150 }, (_, at) => `u${at}`)).all).toHaveLength(100)
})
