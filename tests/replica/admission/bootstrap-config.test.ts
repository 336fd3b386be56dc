/**
 * Tests that initial members never choose two bootstrap configs, even with stale, partial or missing views of each other. Once all of them
 * can reach each other, they choose one.
 */

import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { memberId } from '../../../src/raft/types.ts'
import { type BootstrapStatus, paxosStep } from '../../../src/replica/admission/bootstrap-config.ts'
import { cases } from '../../support/search.ts'

/** Who deliberates, and for each founder how old the pledge is that it sees; null: that one does not answer. */
const step = fc.tuple(
  fc.nat(),
  fc.array(fc.option(fc.constantFrom(0, 0, 0, 1, 2), { freq: 3 }), { minLength: 5, maxLength: 5 }),
)

test('initial members agree on exactly one bootstrap config, despite stale or missing replies', async () => {
  const property = fc.property(
    fc.integer({ min: 2, max: 5 }),
    fc.array(step, { maxLength: 80, size: 'max' }),
    (size, steps) => {
      const pasts = Array.from({ length: size }, (_, at): BootstrapStatus[] => [
        { clusterId: 'c1', memberId: memberId(`${at + 1}`), disk: `d${at}`, pledge: {} },
      ])
      const chosen = new Set<string>()
      const knowing = new Set<number>()
      let foundings = 0
      const turn = (who: number, ages: readonly (number | null)[]): void => {
        const own = pasts[who] as BootstrapStatus[]
        const self = own.at(-1) as BootstrapStatus
        const seen = pasts.flatMap((past, at) =>
          at === who || ages[at] === null ? [] : (past.at(-1 - (ages[at] ?? 0)) ?? []),
        )
        const next = paxosStep(self, seen, size, `f${++foundings}`)
        if (next === undefined) return
        if ('pledge' in next) own.push({ ...self, pledge: next.pledge })
        else {
          chosen.add(JSON.stringify(next.chosen))
          knowing.add(who)
          expect(Object.keys(next.chosen.disks).length).toBeGreaterThan(size / 2)
        }
      }
      for (const [who, ages] of steps) turn(who % size, ages)
      for (let turns = 0; turns < 8 * size; turns++) turn(turns % size, [])
      expect([chosen.size, knowing.size]).toEqual([1, size])
    },
  )
  await fc.assert(property, { numRuns: cases(1000) })
})
