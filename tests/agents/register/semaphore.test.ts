/** Tests how many tasks a semaphore runs concurrently. */
import { setImmediate as turn } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { Semaphore } from '../../../src/agents/register/semaphore.ts'

/** Ends all that run, round by round. @returns how many ran in each. */
async function roundsOf(gate, count, fails = () => false) {
  const [running, order, sizes] = [[], [], []]
  const all = Array.from({ length: count }, (_, at) => at)
  for (const at of all) {
    const work = () => {
      order.push(at)
      return new Promise((resolve, reject) => running.push({ resolve, reject }))
    }
    gate.run(work).catch(() => {})
  }
  while (running.length > 0) {
    sizes.push(running.length)
    for (const one of running.splice(0)) one[fails(sizes.length) ? 'reject' : 'resolve']()
    await turn()
  }
  expect(order).toEqual(all)
  return sizes
}

test('by default the concurrency limit is fixed, even when tasks fail', async () => {
  expect(await roundsOf(new Semaphore(3), 10, (round) => round === 2)).toEqual([3, 3, 3, 1])
})

test('slow start doubles the concurrency up to the limit, and restarts with each burst', async () => {
  const gate = new Semaphore(10, 2)
  expect(await roundsOf(gate, 35)).toEqual([2, 4, 8, 10, 10, 1])
  expect(await roundsOf(gate, 6)).toEqual([2, 4])
})

test('failures reduce the concurrency to its initial value, but not below', async () => {
  expect(await roundsOf(new Semaphore(10, 2), 22, (round) => round === 3 || round === 4)).toEqual([2, 4, 8, 2, 2, 4])
})
