/** Tests `FastForwardClock`. Advancing the clock completes only when every member has seen the new time and has no due work left. */
import { expect, test } from 'vitest'
import type { RoleView } from '../../src/raft/ready.ts'
import { FastForwardClock } from '../../src/server/fast-forward-clock.ts'

/** A member whose turns are counted: it takes what was skipped in one, and removes what is due in later ones. */
class Turning {
  readonly clusterId = 'c'
  readonly replica
  readonly time
  turns = 0
  dueTurns = 0
  #clockMs = 0

  constructor(shared: FastForwardClock, role: RoleView['role']) {
    this.time = shared.createMemberClock()
    this.replica = {
      roleView: { role, term: 1, leader: undefined },
      clockNowMs: () => this.#clockMs,
      store: { nextDeadlineMs: () => (this.dueTurns > 0 ? 500 : undefined) },
    }
    this.time.attach(this)
  }

  readonly wake = (): void => {
    this.turns += 1
    this.#clockMs += this.time.skippedMs()
    if (this.#clockMs >= 500 && this.dueTurns > 0) this.dueTurns -= 1
  }

  /** It hears of its leader's clock. */
  hear(clockMs: number): void {
    this.#clockMs = clockMs
  }
}

test('advance() waits until all due expirations are processed, and moves the clock only once', async () => {
  const shared = new FastForwardClock()
  const leader = new Turning(shared, 'leader')
  leader.dueTurns = 20
  await shared.advance(1_000)
  expect(leader.dueTurns).toBe(0)
  expect(leader.replica.clockNowMs()).toBe(1_000)
})

test('a follower does not advance its own clock, and advance() waits until it receives the new time', async () => {
  const shared = new FastForwardClock()
  const leader = new Turning(shared, 'leader')
  const follower = new Turning(shared, 'follower')
  let isOver = false
  const passing = shared.advance(1_000).then(() => {
    isOver = true
  })
  await expect.poll(() => leader.turns > 3 && follower.turns > 3).toBe(true)
  expect([isOver, follower.replica.clockNowMs()]).toEqual([false, 0])
  follower.hear(1_000)
  await passing
})

test('an abort signal cancels advance() when there is no leader', async () => {
  const shared = new FastForwardClock()
  const follower = new Turning(shared, 'follower')
  const over = new AbortController()
  const passing = shared.advance(1_000, { signal: over.signal })
  await expect.poll(() => follower.turns > 3).toBe(true)
  over.abort(new Error('enough'))
  await expect(passing).rejects.toThrow('enough')
  expect(follower.replica.clockNowMs()).toBe(0)
})
