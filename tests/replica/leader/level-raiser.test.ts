/** Tests that the cluster's feature level is raised once, when every member, including learners, supports it. */
import { expect, test } from 'vitest'
import { memberId } from '../../../src/raft/types.ts'
import { LevelRaiser } from '../../../src/replica/leader/level-raiser.ts'

const MEMBERS = { voters: [memberId('a'), memberId('b')], learners: [memberId('c')] }
const storeAt = (level: number, authIndex = 0) => ({ level, auth: { index: authIndex } })

test('a feature level raise is proposed once per term, and not if the level is already in use', () => {
  const raiser = new LevelRaiser(() => 4)
  raiser.markProposed(5)
  expect([
    raiser.dueCommand(storeAt(3, 7), MEMBERS, 5),
    raiser.dueCommand(storeAt(3, 7), MEMBERS, 6)?.to,
    raiser.dueCommand(storeAt(4, 7), MEMBERS, 7),
  ]).toEqual([undefined, 4, undefined])
})

test.for([
  ['every member agrees', { a: 4, b: 4, c: 4 }, 7, 4],
  ['there are no users or roles', { a: 4, b: 4, c: 4 }, 0, undefined],
  ['a member runs 1.3.0', { a: 4, b: 3, c: 4 }, 7, undefined],
  ['a learner runs 1.3.0', { a: 4, b: 4, c: 3 }, 7, undefined],
  ['a member was never reached', { a: 4, c: 4 }, 7, undefined],
] as const)(
  "decides whether to raise the feature level to 4 (fences) from each member's last handshake: %s",
  ([, levels, authIndex, to]) => {
    const raiser = new LevelRaiser((id) => levels[id] ?? 0)
    expect(raiser.dueCommand(storeAt(3, authIndex), MEMBERS, 5)?.to).toBe(to)
  },
)
