/** Tests which clock the leader uses to decide that a key has expired. */
import { expect, test } from 'vitest'
import { makeReplica, turns } from './builders.ts'

test.each([
  ['ahead by years', 2_000_000_000_000],
  ['at the Unix epoch', 0],
])('a key expires by the cluster clock, even when the wall clock is %s', (_, wallMs) => {
  let nowMs = 0
  const clock = { monotonicMs: () => nowMs, wallMs: () => wallMs }
  const { replica } = makeReplica(['a'], { clock })
  turns(replica)
  const ttl = { ms: 500, expirationMs: 1_800_000_000_000 }
  replica.write({ kind: 'set', path: '/k', value: 'x', dir: false, ttl, refresh: false }, () => {})
  turns(replica)
  const before = replica.commitIndex
  nowMs = 499
  turns(replica)
  expect(replica.store.tree.find('/k')?.value).toBe('x')
  expect(replica.commitIndex, 'nothing is proposed while nothing is due').toBe(before)
  nowMs = 501
  turns(replica)
  expect(replica.store.tree.find('/k')).toBeUndefined()
})

function withKey(ttlMs, pace) {
  let nowMs = 0
  const { replica } = makeReplica(['a'], { clock: { monotonicMs: () => nowMs, wallMs: () => 0, ttlRate: () => pace } })
  turns(replica)
  const ttl = ttlMs && { ms: ttlMs, expirationMs: 1_800_000_000_000 }
  replica.write({ kind: 'set', path: '/k', value: 'x', dir: false, ttl, refresh: false }, () => {})
  /** @returns how many entries were written meanwhile. */
  const pass = (ms) => {
    turns(replica)
    const before = replica.commitIndex
    for (const endMs = nowMs + ms; nowMs < endMs; turns(replica)) nowMs += 500
    return replica.commitIndex - before
  }
  return { store: replica.store, pass }
}

test('an idle cluster persists its clock every 5 s, but only while a key has a TTL', () => {
  const { store, pass } = withKey(600_000, 1)
  expect([pass(62_000), store.clockMs]).toEqual([12, 60_000])
  expect(withKey(undefined, 1).pass(62_000)).toBe(0)
})

test("TTLs count down at the rate of the leader's clock", () => {
  const { store, pass } = withKey(1000, 1 / 4)
  pass(3_500)
  expect(store.tree.find('/k')).toBeDefined()
  pass(500)
  expect(store.tree.find('/k')).toBeUndefined()
})
