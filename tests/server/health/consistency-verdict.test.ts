/** Tests which members a data comparison marks as suspect, and when a new result replaces the previous one. */
import { expect, test } from 'vitest'
import type { ComparisonResult } from '../../../src/peer/comparison.ts'
import { memberId } from '../../../src/raft/types.ts'
import {
  describeMismatch,
  effectiveResult,
  groupByDigest,
  suspectMembers,
} from '../../../src/server/health/consistency-result.ts'

/** Each letter is a member; equal digits are equal data: `a1 b1 c2`. */
function verdictOf(text: string, index = 7): ComparisonResult {
  return groupByDigest(index, new Map(text.split(' ').map((each) => [memberId(each[0] as string), each.slice(1)])))
}

function ids(text: string): ReturnType<typeof memberId>[] {
  return [...text].map((id) => memberId(id))
}

test.each([
  ['a1 b1 c1', 'abc', ''],
  ['a1 b1 c2', 'abc', 'c'],
  ['a2 b1 c1', 'abc', 'a'],
  ['a1 b2 c3', 'abc', 'abc'],
  ['a1 b2', 'ab', 'ab'],
  // One of three is not asked: two may still be the majority.
  ['a1 b1', 'abc', ''],
  ['a1 b2', 'abc', 'ab'],
  ['a1 b1 c2', 'abcde', 'abc'],
  ['a1 b1 c1 d2 e3', 'abcde', 'de'],
  // d and e are learners: they are compared, and do not count.
  ['a1 b2 d1 e1', 'abc', 'abde'],
])('with member digests "%s" and voters "%s", the suspect members are "%s"', (digests, voters, expected) => {
  expect([...suspectMembers(verdictOf(digests), ids(voters))].sort().join('')).toBe(expected)
})

test.each([
  ['there is no previous result', undefined, 'a1 b1', 'now'],
  ['all members agreed before', 'a1 b1 c1', 'a1 b1 c2', 'now'],
  ['the same difference is found again', 'a1 b1 c2', 'a3 b3 c4', 'before'],
  ['all members agree again', 'a1 b1 c2', 'a1 b1 c1', 'now'],
  ['the member that differed is not compared', 'a1 b1 c2', 'a1 b1', 'before'],
  ['a member that agreed is not compared', 'a1 b1 c2', 'a1 c1', 'now'],
  ['another member differs', 'a1 b1 c2', 'a1 b2', 'now'],
  ['the member that differed has been removed', 'a1 b1 d2', 'a1 b1', 'now'],
])('chooses between the previous and the new comparison result when %s', (_when, before, now, counts) => {
  const verdicts = { before: before === undefined ? undefined : verdictOf(before, 5), now: verdictOf(now) }
  const isMember = (id: string): boolean => id !== 'd'
  const counting = effectiveResult(verdicts.before, verdicts.now, ids('abc'), isMember)
  expect(counting).toBe(verdicts[counts as 'before' | 'now'])
})

test('the alarm text names all divergent members', () => {
  const text = describeMismatch(verdictOf('a1 b1 c1 d2 e3'), ids('abcde'), (id) => `m${id}`)
  expect(text).toBe(
    'md and me hold other data than ma and mb and mc at index 7 of the log: remove them one after the other from the cluster and add them again with an empty data directory',
  )
})
