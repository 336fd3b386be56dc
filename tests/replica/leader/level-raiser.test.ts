/** The level of a cluster rises when every member agrees, learners too, and once. */
import { expect, test } from 'vitest'
import { memberId } from '../../../src/raft/types.ts'
import { LevelRaiser } from '../../../src/replica/leader/level-raiser.ts'

const MEMBERS = { voters: [memberId('a'), memberId('b')], learners: [memberId('c')] }

test.for([
  [{ a: 2, b: 2, c: 2 }, 2],
  [{ a: 2, b: 3, c: 3 }, 2],
  [{ a: 2, b: 1, c: 2 }, undefined],
  [{ a: 2, b: 2, c: 1 }, undefined],
  [{ a: 2, c: 2 }, undefined],
] as const)('members that agree to %j raise it to %s', ([levels, to]) => {
  const raiser = new LevelRaiser((id) => (levels as Record<string, number>)[id])
  expect(raiser.due(1, MEMBERS, 5)?.to).toBe(to)
})

test('it is proposed once in a term, and not when it is in use', () => {
  const raiser = new LevelRaiser(() => 2)
  raiser.proposed({ kind: 'raiseLevel', to: 2 }, 5)
  expect([raiser.due(1, MEMBERS, 5), raiser.due(1, MEMBERS, 6)?.to, raiser.due(2, MEMBERS, 7)]).toEqual([
    undefined,
    2,
    undefined,
  ])
})
