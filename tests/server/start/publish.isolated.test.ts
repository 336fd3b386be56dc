/** Tests that a member publishes its name and client URLs, and retries until the member list contains them. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import type { Replica } from '../../../src/replica/replica.ts'
import { type ReplicaWriteResult, requestFailure } from '../../../src/replica/requests/waiters.ts'
import { publishAttributes } from '../../../src/server/start/publish.ts'
import type { Command } from '../../../src/store/commands/command.ts'

beforeEach(() => {
  vi.useFakeTimers()
})
afterEach(() => {
  vi.useRealTimers()
})

const ATTRIBUTES = { name: 'm1', clientUrls: ['http://127.0.0.1:1'] }

/** A replica that writes nothing until it is told to. */
function stub() {
  const asked: Command[] = []
  const listed = { name: '', clientURLs: [] as readonly string[] }
  let answer: (answer: ReplicaWriteResult) => void = () => {}
  const write = (command: Command, done: (answer: ReplicaWriteResult) => void): void => {
    asked.push(command)
    answer = done
  }
  const replica = { id: 'a1', write, store: { members: { get: () => listed } } } as unknown as Replica
  return { asked, listed, replica, answer: (given: ReplicaWriteResult) => answer(given) }
}

test('writes the name and client URLs to the member list, and retries a failed write', () => {
  const { asked, replica, answer } = stub()
  publishAttributes(replica, ATTRIBUTES)
  const wanted = { kind: 'putMember', id: 'a1', peerUrls: undefined, ...ATTRIBUTES }
  expect(asked).toEqual([wanted])
  answer(requestFailure('MUSTER_NO_LEADER'))
  expect(asked).toHaveLength(1)
  vi.advanceTimersToNextTimer()
  expect(asked).toEqual([wanted, wanted])
  answer({ ok: true } as ReplicaWriteResult)
  expect(vi.getTimerCount()).toBe(0)
})

test('skips the write when the member list already matches, even after a write that timed out', () => {
  const { asked, listed, replica, answer } = stub()
  publishAttributes(replica, ATTRIBUTES)
  answer(requestFailure('MUSTER_TIMEOUT'))
  listed.name = ATTRIBUTES.name
  listed.clientURLs = ATTRIBUTES.clientUrls
  vi.advanceTimersToNextTimer()
  expect(asked).toHaveLength(1)
  publishAttributes(replica, ATTRIBUTES)
  expect(asked).toHaveLength(1)
  publishAttributes(replica, { ...ATTRIBUTES, clientUrls: ['http://127.0.0.1:2'] })
  expect(asked).toHaveLength(2)
})

test('does not retry after it is cancelled', () => {
  const { asked, replica, answer } = stub()
  const publishing = publishAttributes(replica, ATTRIBUTES)
  publishing.cancel()
  answer(requestFailure('MUSTER_NO_LEADER'))
  expect([asked.length, vi.getTimerCount()]).toEqual([1, 0])
})
