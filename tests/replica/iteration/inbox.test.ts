/** Tests the inbox that holds messages, ticks and snapshots until the next iteration. */
import { expect, test } from 'vitest'
import type { InstallSnapshot, Message } from '../../../src/raft/message.ts'
import { memberId } from '../../../src/raft/types.ts'
import { ReplicaInbox } from '../../../src/replica/iteration/inbox.ts'
import { StateMachine } from '../../../src/store/state-machine.ts'
import { ME } from '../builders.ts'

const MESSAGE: Message = { kind: 'timeoutNow', from: memberId('b2'), to: ME, term: 1 }
const SNAPSHOT: InstallSnapshot = {
  ...MESSAGE,
  kind: 'installSnapshot',
  snapshot: { index: 0, term: 0, stampMs: 0, membership: { voters: [ME], learners: [] } },
}

test('messages are returned once and in order, and those beyond the capacity are dropped', () => {
  const inbox = new ReplicaInbox(2)
  const [first, second, third] = [1, 2, 3].map((term) => ({ ...MESSAGE, term }))
  expect(inbox.add([first as Message])).toBe(0)
  expect(inbox.add([second as Message, third as Message])).toBe(1)
  expect(inbox.take()).toEqual([first, second])
  expect(inbox.take()).toEqual([])
})

test('ticks accumulate until they are taken', () => {
  const inbox = new ReplicaInbox(1)
  inbox.addTicks(1)
  inbox.addTicks(1)
  expect([inbox.takeTicks(), inbox.takeTicks()]).toEqual([2, 0])
})

test('only one snapshot can be pending, and its callback is called once with the result', () => {
  const inbox = new ReplicaInbox(1)
  const staged = { generation: 2, store: new StateMachine() }
  const heard: boolean[] = []
  const offer = { message: SNAPSHOT, staged, done: (accepted: boolean) => void heard.push(accepted) }
  expect([inbox.addOffer(offer), inbox.addOffer(offer)]).toEqual([true, false])
  inbox.resolveOffer(true)
  inbox.resolveOffer(false)
  expect(heard).toEqual([true])
  expect(inbox.offer).toBeUndefined()
})

test('a staged snapshot whose index does not match its message throws', () => {
  const message = { ...SNAPSHOT, snapshot: { ...SNAPSHOT.snapshot, index: 5 } }
  const staged = { generation: 2, store: new StateMachine() }
  expect(() => new ReplicaInbox(1).addOffer({ message, staged, done: () => {} })).toThrow(/those of the offer/)
})
