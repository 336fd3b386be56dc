/** One replica, turn by turn, without a cluster around it. */
import { describe, expect, test } from 'vitest'
import type { ReplicaWriteResult } from '../../src/replica/requests/waiters.ts'
import { makeReplica, makeSettings, setCommand, turns } from './builders.ts'

function lone(settings = makeSettings()) {
  const made = makeReplica(['a'], { settings: { ...settings, raft: { ...settings.raft } } })
  return made
}

describe('a lone member', () => {
  test('leads without waiting, and answers a write before its own rows are written', () => {
    const { replica } = makeReplica()
    turns(replica)
    expect(replica.roleView.role).toBe('leader')
    const heard: ReplicaWriteResult[] = []
    replica.write(setCommand('/a'), (answer) => heard.push(answer))
    expect(replica.poll()).toMatchObject({ sync: true })
    replica.flushResults()
    expect(heard).toEqual([])
    replica.written()
    expect(replica.poll()).toMatchObject({ sync: false })
    replica.flushResults()
    expect(heard).toMatchObject([{ ok: true }])
    replica.written()
  })

  test('that was away for longer than an election timeout leads in a new term, and its clock did not move', () => {
    const { replica, pass } = makeReplica()
    turns(replica)
    const { clockMs, term } = replica.status()
    pass(1001)
    turns(replica)
    expect(replica.roleView).toMatchObject({ role: 'leader', term: term + 1 })
    expect(replica.status().clockMs).toBe(clockMs)
  })

  test('refuses past its limit, and once it stops', () => {
    const { replica } = lone()
    const heard: ReplicaWriteResult[] = []
    for (let i = 0; i < 11; i++) replica.write(setCommand('/a'), (answer) => heard.push(answer))
    expect(heard).toEqual([{ ok: false, condition: 'MUSTER_OVERLOADED', limit: 'inFlightMax' }])
    expect(replica.waiting).toBe(10)
    replica.stop()
    expect(heard).toHaveLength(11)
    replica.write(setCommand('/a'), (answer) => heard.push(answer))
    replica.quorumRead((refused) => refused !== undefined && heard.push(refused))
    expect(heard.slice(1)).toEqual(Array.from({ length: 12 }, () => ({ ok: false, condition: 'MUSTER_STOPPED' })))
  })

  test('sweeps up all that a removed directory held before it comes to rest, though nobody asks for anything', () => {
    const [id] = makeReplica().voters
    const { replica } = makeReplica(['a'], { settings: makeSettings(id, { requestsMax: 20_000 }) })
    turns(replica)
    for (let i = 0; i < 12_000; i++) replica.write(setCommand(`/d/${i}`), () => {})
    turns(replica)
    replica.write({ kind: 'delete', path: '/d', dir: false, recursive: true }, () => {})
    turns(replica)
    expect([replica.store.storeIndex > 12_000, replica.store.sweeping]).toEqual([true, false])
  })

  test('syncs a turn when it is asked to, and says so when that is on disk', () => {
    const { replica } = makeReplica()
    turns(replica)
    let isFlushed = false
    replica.requestFlush(() => {
      isFlushed = true
    })
    expect(replica.poll()).toMatchObject({ sync: true })
    expect(isFlushed).toBe(false)
    replica.written()
    expect(isFlushed).toBe(true)
  })

  test('takes one turn at a time', () => {
    const { replica } = makeReplica()
    expect(replica.poll()).toBeDefined()
    expect(() => replica.poll()).toThrow(/one turn at a time/)
    replica.written()
    expect(() => replica.written()).toThrow(/ends a turn/)
  })
})

describe('one of three', () => {
  test('sends nothing that it promises before its rows are written', () => {
    const { replica, sent, voters } = makeReplica(['a', 'b', 'c'])
    const [from] = voters.filter((id) => id !== replica.id)
    if (from === undefined) return
    replica.receive([{ kind: 'vote', from, to: replica.id, term: 3, lastIndex: 1, lastTerm: 0, transfer: false }])
    expect(replica.poll()).toMatchObject({ sync: true })
    replica.flushResults()
    expect(sent).toEqual([])
    replica.written()
    expect(sent).toMatchObject([{ kind: 'voteReply', to: from, granted: true, term: 3 }])
  })

  test('keeps a write until there is a leader, or says that there was none', () => {
    const { replica, pass } = makeReplica(['a', 'b', 'c'])
    const heard: ReplicaWriteResult[] = []
    replica.write(setCommand('/a'), (answer) => heard.push(answer))
    turns(replica)
    pass(999)
    replica.tick()
    turns(replica)
    expect(heard).toEqual([])
    pass(1)
    replica.tick()
    turns(replica)
    expect(heard).toEqual([{ ok: false, condition: 'MUSTER_NO_LEADER' }])
  })

  test('drops what does not fit its inbox', () => {
    const { replica, voters } = makeReplica(['a', 'b', 'c'])
    const [from] = voters.filter((id) => id !== replica.id)
    if (from === undefined) return
    replica.receive(Array.from({ length: 12 }, () => ({ kind: 'timeoutNow', from, to: replica.id, term: 0 })))
    expect(replica.stats.messagesDropped).toBe(2)
  })

  test('tells whoever offered a snapshot at once when it stops or another waits', () => {
    const { replica } = makeReplica(['a', 'b', 'c'])
    replica.stop()
    const heard: boolean[] = []
    const snapshot = { index: 0, term: 0, stampMs: 0, membership: { voters: [replica.id], learners: [] } }
    const message = { kind: 'installSnapshot', from: replica.id, to: replica.id, term: 1, snapshot } as const
    const store = makeReplica().replica.store
    replica.installStaged(message, { generation: 2, store }, (accepted) => heard.push(accepted))
    expect(heard).toEqual([false])
  })
})
