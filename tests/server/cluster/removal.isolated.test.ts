/** Tests how a removed member shuts down. It waits until the other members no longer need its vote, and it logs the reason. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { memberId } from '../../../src/raft/types.ts'
import { Removal } from '../../../src/server/cluster/removal.ts'
import type { MemberError } from '../../../src/server/errors.ts'

const [ME, OTHER] = [memberId('a1'), memberId('b2')]

beforeEach(() => {
  vi.useFakeTimers()
})
afterEach(() => {
  vi.useRealTimers()
})

function makeLeaving(isServing: boolean) {
  const state = { isServed: true, closed: 0 }
  const warned: string[] = []
  const ends: (MemberError | undefined)[] = []
  const nothing = (): void => {}
  const warn = (_: object, message: string): number => warned.push(message)
  let letClientsGo = (): void => {}
  const leaving = new Removal({
    replica: { id: ME, members: { receivesLog: () => state.isServed } as never },
    log: { debug: nothing, info: nothing, warn, error: nothing },
    isServing: () => isServing,
    closeClients: () => {
      state.closed++
      return new Promise((done) => {
        letClientsGo = done
      })
    },
    exit: (error) => ends.push(error),
  })
  return { leaving, state, warned, ends, letClientsGo: () => letClientsGo() }
}

test('a removed member closes client connections at once, and exits cleanly once its vote is not needed', async () => {
  const { leaving, state, warned, ends, letClientsGo } = makeLeaving(true)
  leaving.onRemoved()
  expect(state.closed).toBe(1)
  expect(warned).toEqual([expect.stringMatching(/^this member was removed from the cluster: to use it again, add it/)])
  letClientsGo()
  await vi.advanceTimersByTimeAsync(1000)
  expect(ends).toEqual([])
  state.isServed = false
  await vi.advanceTimersByTimeAsync(100)
  expect(ends).toEqual([undefined])
  expect(vi.getTimerCount()).toBe(0)
})

test('a removed member waits for in-flight client requests before it exits', async () => {
  const { leaving, state, ends, letClientsGo } = makeLeaving(true)
  leaving.onRemoved()
  state.isServed = false
  await vi.advanceTimersByTimeAsync(1000)
  expect(ends).toEqual([])
  letClientsGo()
  await vi.advanceTimersByTimeAsync(0)
  expect(ends).toEqual([undefined])
})

test('a removed member keeps running while its vote may be needed, and logs that every few seconds', async () => {
  const { leaving, warned, ends, letClientsGo } = makeLeaving(true)
  leaving.onRemoved()
  letClientsGo()
  await vi.advanceTimersByTimeAsync(60_000)
  expect(ends).toEqual([])
  const told = warned.filter((line) =>
    line.includes('waits until the others can do without its vote. A signal stops it'),
  )
  expect(told).toHaveLength(12)
})

test('a removed member exits immediately once a peer rejects it as removed', async () => {
  const { leaving, ends, letClientsGo } = makeLeaving(true)
  leaving.onRemoved()
  leaving.onRejectedByPeer(OTHER)
  letClientsGo()
  await vi.advanceTimersByTimeAsync(100)
  expect(ends).toEqual([undefined])
})

test('a member started after its removal exits with an error that names the peer that rejected it', async () => {
  for (const [tell, sentence] of [
    [(leaving: Removal) => leaving.onRemoved(), /^this member was removed from the cluster: to use it again, add it/],
    [
      (leaving: Removal) => leaving.onRejectedByPeer(OTHER),
      /^this member was removed from the cluster, says b2: to use it again/,
    ],
  ] as const) {
    const { leaving, state, ends, letClientsGo } = makeLeaving(false)
    tell(leaving)
    state.isServed = false
    letClientsGo()
    await vi.advanceTimersByTimeAsync(100)
    expect(ends).toMatchObject([{ code: 'MUSTER_MEMBER_REMOVED', message: expect.stringMatching(sentence) }])
  }
})

test('cancel() stops a pending removal shutdown and prevents a later one', async () => {
  const { leaving, state, ends, letClientsGo } = makeLeaving(true)
  leaving.onRemoved()
  leaving.cancel()
  state.isServed = false
  letClientsGo()
  await vi.advanceTimersByTimeAsync(1000)
  expect(ends).toEqual([])
  expect(vi.getTimerCount()).toBe(0)
  const late = makeLeaving(true)
  late.leaving.cancel()
  late.leaving.onRemoved()
  expect(late.state.closed).toBe(0)
})
