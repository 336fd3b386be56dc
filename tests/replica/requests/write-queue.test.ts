/**
 * Tests that the queue of pending writes behaves like a Map.
 *
 * `TEST_SEED=n` replays a failed run.
 */

import { expect, test } from 'vitest'
import { WriteQueue } from '../../../src/replica/requests/write-queue.ts'
import { Prng } from '../../sim/prng.ts'
import { SEED } from '../../support/search.ts'

const STEPS = 5000

test(`behaves like a Map under random adds and deletes (seed ${SEED})`, () => {
  const prng = new Prng(SEED)
  const line = new WriteQueue<string>()
  const model = new Map<number, string>()
  let last = 2 ** 47
  for (let step = 0; step < STEPS; step++) {
    if (prng.chance(0.4)) {
      last += 1 + prng.below(3)
      line.add(last, `write ${step}`)
      model.set(last, `write ${step}`)
    } else {
      // Also numbers that left, were skipped, or are yet to come.
      const seq = model.size > 0 && prng.chance(0.6) ? prng.pick([...model.keys()]) : last + 2 - prng.below(300)
      expect(line.get(seq)).toBe(model.get(seq))
      expect(line.delete(seq)).toBe(model.delete(seq))
    }
    expect([line.size, ...line.values()]).toEqual([model.size, ...model.values()])
  }
})

test('writes can be deleted while the queue is being iterated', () => {
  const line = new WriteQueue<number>()
  const all = Array.from({ length: 500 }, (_, seq) => seq)
  for (const seq of all) line.add(seq, seq)
  const seen: number[] = []
  for (const seq of line.values()) if (line.delete(seq)) seen.push(seq)
  expect([line.size, seen]).toEqual([0, all])
})

test('a long-pending write does not make the queue keep a slot for every completed write', () => {
  const line = new WriteQueue<number>()
  line.add(0, 0)
  for (let seq = 1; seq <= 10_000; seq++) {
    line.add(seq, seq)
    line.delete(seq)
  }
  expect([...line.values()]).toEqual([0])
  expect(line.slotCount).toBeLessThan(100)
})

test('a sequence number cannot be reused', () => {
  const line = new WriteQueue<string>()
  line.add(7, 'first')
  line.delete(7)
  expect(() => line.add(7, 'second')).toThrow('request numbers rise')
})
