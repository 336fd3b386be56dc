/** Tests how pending writes and reads complete, fail or are retried. */
import { describe, expect, test } from 'vitest'
import type { Propose } from '../../../src/raft/message.ts'
import { memberId } from '../../../src/raft/types.ts'
import type { RequestFailureCode } from '../../../src/replica/ports.ts'
import {
  overloadFailure,
  RequestWaiters,
  requestFailure,
  type WriteWaiter,
} from '../../../src/replica/requests/waiters.ts'
import type { Outcome } from '../../../src/store/commands/outcome.ts'
import { ME, makeWaiter } from '../builders.ts'

const OUTCOME: Outcome = { ok: false, code: 100, cause: '/a', storeIndex: 7 }
const explain = (): RequestFailureCode => 'MUSTER_TIMEOUT_CONNECTION_LOST'

function refused(code: RequestFailureCode) {
  return [{ ok: false, condition: code }]
}

describe('pending writes', () => {
  test('receive their outcome exactly once, when flush() is called', () => {
    const waiters = new RequestWaiters(10, 1000)
    const waiter = makeWaiter(1)
    waiters.addWrite(waiter)
    waiters.markProposed(1)
    waiters.completeWrite(waiter, OUTCOME)
    expect([waiter.heard, waiters.size]).toEqual([[], 0])
    waiters.flush()
    waiters.flush()
    expect(waiter.heard).toEqual([OUTCOME])
  })

  test('fail with MUSTER_NO_LEADER if they were not proposed before their deadline', () => {
    const waiters = new RequestWaiters(10, 1000)
    const waiter = makeWaiter(1, 1000)
    waiters.addWrite(waiter)
    waiters.failTimedOut(999, explain)
    expect(waiters.unproposedWrites()).toEqual([waiter])
    waiters.failTimedOut(1000, explain)
    waiters.flush()
    expect(waiter.heard).toEqual(refused('MUSTER_NO_LEADER'))
    expect([waiters.unproposedWrites(), waiters.find(1)]).toEqual([[], undefined])
  })

  test('time out with an unknown outcome if they were already proposed', () => {
    const waiters = new RequestWaiters(10, 1000)
    const waiter = makeWaiter(1, 1000)
    waiters.addWrite(waiter)
    waiters.markProposed(3)
    waiters.failTimedOut(1000, explain)
    waiters.flush()
    expect(waiter.heard).toEqual(refused('MUSTER_TIMEOUT_CONNECTION_LOST'))
  })

  test('are requeued from earlier terms in deadline order, and are not proposed after they expire', () => {
    const waiters = new RequestWaiters(10, 1000)
    const [first, second] = [makeWaiter(1, 1000), makeWaiter(2, 2000)]
    waiters.addWrite(first)
    waiters.markProposed(1)
    waiters.addWrite(second)
    waiters.markProposed(2)
    waiters.onNewTerm(2)
    waiters.onNewTerm(3)
    expect(waiters.unproposedWrites()).toEqual([first, second])
    waiters.failTimedOut(1000, explain)
    waiters.flush()
    expect(first.heard).toEqual(refused('MUSTER_NO_LEADER'))
    expect(waiters.unproposedWrites()).toEqual([second])
  })

  test('are proposed again in arrival order at the next tick if the transport never sent them', () => {
    const waiters = new RequestWaiters(10, 1000)
    const [first, second, third, later] = [makeWaiter(1), makeWaiter(2), makeWaiter(3), makeWaiter(4)]
    for (const waiter of [first, second, third]) waiters.addWrite(waiter)
    waiters.markProposed(2)
    waiters.addWrite(later)
    const propose = (term: number, ...unsent: readonly WriteWaiter[]): Propose => {
      const proposals = unsent.map(({ proposal }) => proposal)
      return { kind: 'propose', from: ME, to: memberId('b2'), term, proposals }
    }
    waiters.requeueUnsent([propose(1, first), propose(2, third, second, later)])
    expect(waiters.unproposedWrites()).toEqual([later])
    waiters.failTimedOut(10, explain)
    expect(waiters.unproposedWrites()).toEqual([second, third, later])
  })

  test('fail with MUSTER_NO_LEADER if they were never sent and their deadline passes', () => {
    const waiters = new RequestWaiters(10, 1000)
    const waiter = makeWaiter(1, 1000)
    waiters.addWrite(waiter)
    waiters.markProposed(2)
    waiters.requeueUnsent([{ kind: 'propose', from: ME, to: memberId('b2'), term: 2, proposals: [waiter.proposal] }])
    waiters.failTimedOut(1000, explain)
    waiters.flush()
    expect(waiter.heard).toEqual(refused('MUSTER_NO_LEADER'))
    expect(waiters.unproposedWrites()).toEqual([])
  })

  test('are limited by total bytes, but a single write of any size is allowed', () => {
    const bytes = makeWaiter(1).proposal.data.length
    const waiters = new RequestWaiters(10, bytes + 1)
    expect(waiters.limitReached(1_000_000)).toBeUndefined()
    const first = makeWaiter(1, 1000)
    waiters.addWrite(first)
    expect([waiters.limitReached(1), waiters.limitReached(2)]).toEqual([undefined, 'waitingBytesMax'])
    waiters.markProposed(1)
    waiters.completeWrite(first, OUTCOME)
    expect(waiters.limitReached(bytes + 1)).toBeUndefined()
    waiters.addWrite(makeWaiter(2, 1000))
    waiters.failTimedOut(1000, explain)
    expect(waiters.limitReached(1_000_000)).toBeUndefined()
  })

  test('fail with MUSTER_OVERLOADED if Raft rejects them, without affecting writes already proposed', () => {
    const waiters = new RequestWaiters(10, 1000)
    const [first, second] = [makeWaiter(1), makeWaiter(2)]
    waiters.addWrite(first)
    waiters.markProposed(1)
    waiters.addWrite(second)
    waiters.failUnproposed(overloadFailure('uncommittedBytesMax'))
    waiters.flush()
    expect([first.heard, second.heard]).toEqual([
      [],
      [{ ok: false, condition: 'MUSTER_OVERLOADED', limit: 'uncommittedBytesMax' }],
    ])
    expect(waiters.find(1)).toBe(first)
  })

  test('are proposed again, ahead of newer writes, when a new term begins', () => {
    const waiters = new RequestWaiters(10, 1000)
    const [first, second, third] = [makeWaiter(1), makeWaiter(2), makeWaiter(3)]
    waiters.addWrite(first)
    waiters.markProposed(1)
    waiters.addWrite(second)
    waiters.markProposed(2)
    waiters.addWrite(third)
    waiters.onNewTerm(2)
    expect(waiters.unproposedWrites().map((waiter) => waiter.proposal.seq)).toEqual([1, 3])
    waiters.markProposed(2)
    waiters.onNewTerm(2)
    expect(waiters.unproposedWrites()).toEqual([])
  })

  test('fail with an unknown outcome if a snapshot covers their term, and otherwise keep waiting', () => {
    const waiters = new RequestWaiters(10, 1000)
    const [jumped, later, waiting] = [makeWaiter(1), makeWaiter(2), makeWaiter(3)]
    waiters.addWrite(jumped)
    waiters.markProposed(2)
    waiters.addWrite(later)
    waiters.markProposed(3)
    waiters.addWrite(waiting)
    waiters.onSnapshotInstalled(2)
    waiters.flush()
    expect([jumped.heard, later.heard, waiting.heard]).toEqual([refused('MUSTER_TIMEOUT_LEADER_LOST'), [], []])
    expect(waiters.unproposedWrites()).toEqual([waiting])
  })

  test('fail with MUSTER_STOPPED, together with pending reads, when the member stops', () => {
    const waiters = new RequestWaiters(10, 1000)
    const waiter = makeWaiter(1)
    const heard: unknown[] = []
    waiters.addWrite(waiter)
    for (let read = 0; read < 3; read++) waiters.addRead((answer) => heard.push(answer), 1000)
    waiters.readDropped(waiters.batchReads())
    waiters.addRead((answer) => heard.push(answer), 1000)
    waiters.batchReads()
    waiters.addRead((answer) => heard.push(answer), 1000)
    waiters.failAll('MUSTER_STOPPED')
    waiters.flush()
    expect(waiter.heard).toEqual(refused('MUSTER_STOPPED'))
    expect(heard).toEqual(Array.from({ length: 5 }, () => requestFailure('MUSTER_STOPPED')))
    expect(waiters.size).toBe(0)
  })

  test('share the in-flight limit with pending reads', () => {
    const waiters = new RequestWaiters(2, 1000)
    waiters.addWrite(makeWaiter(1))
    expect(waiters.limitReached(0)).toBeUndefined()
    waiters.addRead(() => {}, 1000)
    expect(waiters.limitReached(0)).toBe('inFlightMax')
  })

  test('can submit another write from their callback', () => {
    const waiters = new RequestWaiters(10, 1000)
    const again = makeWaiter(2)
    const first = { ...makeWaiter(1), done: () => waiters.addWrite(again) }
    waiters.addWrite(first)
    waiters.completeWrite(first, OUTCOME)
    waiters.flush()
    expect(waiters.find(2)).toBe(again)
  })
})

describe('pending reads', () => {
  function makeRead(waiters: RequestWaiters, deadlineMs = 1000) {
    const heard: unknown[] = []
    waiters.addRead((answer) => heard.push(answer), deadlineMs)
    return heard
  }

  test('complete once leadership is confirmed and the read index is applied', () => {
    const waiters = new RequestWaiters(10, 1000)
    const heard = [makeRead(waiters), makeRead(waiters)]
    const context = waiters.batchReads()
    expect(waiters.hasUnsubmittedReads()).toBe(false)
    waiters.completeReadsUpTo(50)
    waiters.readReady(context, 60)
    waiters.completeReadsUpTo(59)
    waiters.flush()
    expect(heard).toEqual([[], []])
    waiters.completeReadsUpTo(60)
    waiters.flush()
    expect(heard).toEqual([[undefined], [undefined]])
    expect(waiters.size).toBe(0)
  })

  test('are retried at the next tick, not immediately, when Raft drops them', () => {
    const waiters = new RequestWaiters(10, 1000)
    const heard = makeRead(waiters)
    waiters.readDropped(waiters.batchReads())
    expect(waiters.hasUnsubmittedReads()).toBe(false)
    waiters.failTimedOut(1, explain)
    expect(waiters.hasUnsubmittedReads()).toBe(true)
    waiters.readReady(waiters.batchReads(), 0)
    waiters.completeReadsUpTo(0)
    waiters.flush()
    expect(heard).toEqual([undefined])
  })

  test('time out at their own deadline, even when queued behind a read with a later deadline', () => {
    const waiters = new RequestWaiters(10, 1000)
    const [long, short] = [makeRead(waiters, 5000), makeRead(waiters, 1000)]
    waiters.batchReads()
    waiters.failTimedOut(1000, explain)
    waiters.flush()
    expect([long, short]).toEqual([[], refused('MUSTER_TIMEOUT')])
  })
})
