/** Tests applying committed entries to the store and completing the requests that wait for them. */
import { crc32 } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { EntryKind, memberId } from '../../../src/raft/types.ts'
import { Applier } from '../../../src/replica/iteration/applier.ts'
import { Expirer } from '../../../src/replica/leader/expirer.ts'
import { singleMemberBindings } from '../../../src/replica/membership/binding-table.ts'
import { MemberChangeQueue } from '../../../src/replica/membership/member-changes.ts'
import { ReplicaMembers } from '../../../src/replica/membership/members.ts'
import { RequestWaiters } from '../../../src/replica/requests/waiters.ts'
import { StoreIndexSteps } from '../../../src/replica/saving/index-steps.ts'
import { LogRetention } from '../../../src/replica/saving/log-retention.ts'
import { StateMachine } from '../../../src/store/state-machine.ts'
import { ME, makeEntry, makeWaiter, SILENT, setCommand } from '../builders.ts'

function makeApplier(appliedTerm = 0) {
  const waiters = new RequestWaiters(10, 1000)
  const expirer = new Expirer()
  const keeper = new LogRetention({ entriesMax: 1, bytesMax: 1024 })
  const store = new StateMachine()
  const changes = new MemberChangeQueue()
  const members = new ReplicaMembers({
    id: ME,
    restored: { membership: { voters: [ME], learners: [] } },
    bindings: singleMemberBindings('f1', ME, 'd1'),
    raft: { applyMembership: () => ({ voters: [ME], learners: [memberId('b2')] }), markDemoted: () => {} },
    store,
    transport: { setRemotes: () => {} },
    stats: { keepOnly: () => {} },
    log: SILENT,
  })
  const applier = new Applier({
    id: ME,
    waiters,
    expirer,
    retention: keeper,
    members,
    changes,
    appliedTerm,
    indexSteps: new StoreIndexSteps(),
  })
  return { applier, waiters, expirer, retention: keeper, store, members, changes }
}

describe('applying an entry', () => {
  test('completes the pending write if this member proposed the entry', () => {
    const { applier, waiters, store } = makeApplier()
    const waiter = makeWaiter(7)
    waiters.addWrite(waiter)
    waiters.markProposed(1)
    applier.apply([makeEntry(1, 1, { seq: 7 }, waiter.command)], store)
    waiters.flush()
    expect(waiter.heard).toMatchObject([{ ok: true, event: { action: 'set', node: { key: '/k/7' } } }])
  })

  test("does not complete a local write when another member's entry has the same sequence number", () => {
    const { applier, waiters, store } = makeApplier()
    const waiter = makeWaiter(7)
    waiters.addWrite(waiter)
    waiters.markProposed(1)
    applier.apply([makeEntry(1, 1, { seq: 7, origin: memberId('b2') }, setCommand('/other'))], store)
    waiters.flush()
    expect(waiter.heard).toEqual([])
    expect(store.tree.find('/other')?.value).toBe('x')
  })

  test('throws, without applying it, if its checksum does not match', () => {
    const { applier, store } = makeApplier()
    const entry = makeEntry(1, 1, {}, setCommand('/a'))
    expect(() => applier.apply([{ ...entry, checksum: entry.checksum ^ 1 }], store)).toThrow(
      /entry 1 is not what was proposed: its checksum does not match/,
    )
    expect(store.appliedIndex).toBe(0)
  })

  test('throws if a newer release wrote the entry', () => {
    const { applier, store } = makeApplier()
    const data = new Uint8Array([1, 200])
    const entry = makeEntry(1, 1, { kind: EntryKind.command, data, checksum: crc32(data) })
    expect(() => applier.apply([entry], store)).toThrow(/needs a newer muster/)
  })

  test('advances only the applied index, term and clock if the entry is empty', () => {
    const { applier, store } = makeApplier()
    applier.apply([makeEntry(1, 3)], store)
    expect([store.appliedIndex, store.appliedTerm, store.clockMs, store.storeIndex]).toEqual([1, 3, 10, 0])
  })
})

describe('the first entry of a term', () => {
  test('requeues writes that were proposed in earlier terms', () => {
    const { applier, waiters, store } = makeApplier()
    const waiter = makeWaiter(7)
    waiters.addWrite(waiter)
    waiters.markProposed(1)
    applier.apply([makeEntry(1, 1)], store)
    expect(waiters.unproposedWrites()).toEqual([])
    applier.apply([makeEntry(2, 2)], store)
    expect(waiters.unproposedWrites()).toEqual([waiter])
  })

  test('does not requeue a write that was applied earlier in the same batch', () => {
    const { applier, waiters, store } = makeApplier()
    const waiter = makeWaiter(7)
    waiters.addWrite(waiter)
    waiters.markProposed(1)
    applier.apply([makeEntry(1, 1, { seq: 7 }, waiter.command), makeEntry(2, 2)], store)
    expect(waiters.unproposedWrites()).toEqual([])
  })

  test('is not detected again after a restart in the same term', () => {
    const { applier, waiters, store } = makeApplier(2)
    const waiter = makeWaiter(7)
    waiters.addWrite(waiter)
    waiters.markProposed(1)
    applier.apply([makeEntry(1, 2)], store)
    expect(waiters.unproposedWrites()).toEqual([])
  })
})

test('installing a snapshot completes the reads it covers and fails proposed writes with an unknown outcome', () => {
  const { applier, waiters } = makeApplier()
  const waiter = makeWaiter(7)
  const heard: unknown[] = []
  waiters.addWrite(waiter)
  waiters.markProposed(1)
  waiters.addRead((refused) => heard.push(refused), 1000)
  waiters.readReady(waiters.batchReads(), 50)
  applier.onSnapshotInstalled({ index: 50, term: 3, stampMs: 0, membership: { voters: [ME], learners: [] } })
  waiters.flush()
  expect(heard).toEqual([undefined])
  expect(waiter.heard).toEqual([{ ok: false, condition: 'MUSTER_TIMEOUT_LEADER_LOST' }])
})

test('applying an expire command allows the next one to be proposed', () => {
  const { applier, expirer, store } = makeApplier()
  expirer.markProposed(9, 1)
  expect(expirer.dueCommand(1, 1000, 1)).toBeUndefined()
  applier.apply([makeEntry(1, 1, { seq: 9 }, { kind: 'expire', term: 1 })], store)
  expect(expirer.dueCommand(1, 1000, 1)).toBeDefined()
})
