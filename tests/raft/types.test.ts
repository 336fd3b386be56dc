/** Tests the validation of member ids, counters and Raft settings. */
import { describe, expect, test } from 'vitest'
import type { RaftConfig } from '../../src/raft/config.ts'
import { checkRaftConfig } from '../../src/raft/config.ts'
import { assertCount, compareMemberIds, memberId } from '../../src/raft/types.ts'
import { CONFIG } from './builders.ts'

describe('member ids', () => {
  test.each(['1', 'f', '8e9e05c52164694d', 'ffffffffffffffff'])('"%s" is a valid member id', (text) => {
    expect(memberId(text)).toBe(text)
  })

  test.each(['', '0', '01', 'F', 'g', '1 ', '10000000000000000'])('"%s" is rejected as a member id', (text) => {
    expect(() => memberId(text)).toThrow(TypeError)
  })

  test('are ordered as unsigned numbers', () => {
    const ids = ['ff', '9', '100', 'a', '9'].map(memberId)
    expect(ids.toSorted(compareMemberIds)).toEqual(['9', '9', 'a', 'ff', '100'])
  })
})

test.each([-1, 0.5, Number.NaN, 2 ** 53])('%d is rejected as an index, term or timestamp', (value) => {
  expect(() => assertCount(value)).toThrow('safe integer')
  expect(() => assertCount(0)).not.toThrow()
})

describe('checkRaftConfig', () => {
  test('accepts the default test configuration', () => {
    expect(() => checkRaftConfig(CONFIG)).not.toThrow()
  })

  test.each<Partial<RaftConfig>>([
    { heartbeatTicks: 0 },
    { electionTicks: 2 },
    { leaderGoneTicksMax: 0 },
    { leaderGoneTicksMax: 11 },
    { appendBytesMax: 0 },
    { inflightBytesMax: 0.5 },
    { appliedBytesMax: Number.POSITIVE_INFINITY },
    { uncommittedBytesMax: -1 },
    { proposeBytesMax: 0 },
    { inflightCountMax: 0 },
    { appliedCountMax: 0 },
    { readsMax: 0 },
  ])('rejects the invalid setting %o', (settings) => {
    expect(() => checkRaftConfig({ ...CONFIG, ...settings })).toThrow()
  })
})
