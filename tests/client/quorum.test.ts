/** Tests the counting of votes, which `muster status` and the console share. */
import { expect, test } from 'vitest'
import { describeQuorum, lostMajorityAdvice, majorityOf, quorumOf } from '../../src/client/cluster/quorum.ts'

const member = (name: string, answers = 'now', isLearner = false) => ({ id: `id-${name}`, name, answers, isLearner })

test('a majority is more than half of the voters', () => {
  expect([1, 2, 3, 4, 5].map(majorityOf)).toEqual([1, 2, 2, 3, 3])
})

test('learners do not count, and the missing voters are named in order', () => {
  const quorum = quorumOf([member('m10', 'silent'), member('m2', 'silent'), member('m1'), member('m3', 'now', true)])
  expect(quorum.missing).toEqual(['m2', 'm10'])
  expect(describeQuorum(quorum)).toBe('1 of 3 voting members can be reached, and 2 are needed')
})

test('the majority is not called lost with a leader, during an election, or by a member that knows no voters', () => {
  const members = [member('a'), member('b', 'silent'), member('c', 'silent')]
  expect(lostMajorityAdvice(null, members)).toContain('Start b and c.')
  expect(lostMajorityAdvice('id-a', members)).toBeUndefined()
  expect(lostMajorityAdvice(null, members.with(1, member('b')))).toBeUndefined()
  expect(lostMajorityAdvice(null, [])).toBeUndefined()
})
