/** Tests one replica, iteration by iteration, without a surrounding cluster. */
import { describe, expect, test } from 'vitest'
import type { ReplicaWriteResult } from '../../src/replica/requests/waiters.ts'
import { makeReplica, makeSettings, setCommand, turns } from './builders.ts'

function lone(settings = makeSettings()) {
  const made = makeReplica(['a'], { settings: { ...settings, raft: { ...settings.raft } } })
  return made
}

describe('a replica in a single-member cluster', () => {
  test('leads immediately, and acknowledges a write once the log is synced, without a second sync', () => {
    const { replica } = makeReplica()
    turns(replica)
    expect(replica.roleView.role).toBe('leader')
    const heard: ReplicaWriteResult[] = []
    replica.write(setCommand('/a'), (answer) => heard.push(answer))
    expect(replica.poll()).toMatchObject({ sync: true })
    replica.flushResults()
    expect(heard).toEqual([])
    replica.markWritten()
    expect(replica.poll()).toMatchObject({ sync: false })
    replica.flushResults()
    expect(heard).toMatchObject([{ ok: true }])
    replica.markWritten()
  })

  test('leads in a new term, with its clock unchanged, after a pause longer than an election timeout', () => {
    const { replica, pass } = makeReplica()
    turns(replica)
    const { clockMs, term } = replica.status()
    pass(1001)
    turns(replica)
    expect(replica.roleView).toMatchObject({ role: 'leader', term: term + 1 })
    expect(replica.status().clockMs).toBe(clockMs)
  })

  test('rejects requests beyond the in-flight limit and after it has stopped', () => {
    const { replica } = lone()
    const heard: ReplicaWriteResult[] = []
    for (let i = 0; i < 11; i++) replica.write(setCommand('/a'), (answer) => heard.push(answer))
    expect(heard).toEqual([{ ok: false, condition: 'MUSTER_OVERLOADED', limit: 'inFlightMax' }])
    expect(replica.pendingRequestCount).toBe(10)
    replica.stop()
    expect(heard).toHaveLength(11)
    replica.write(setCommand('/a'), (answer) => heard.push(answer))
    replica.quorumRead((refused) => refused !== undefined && heard.push(refused))
    expect(heard.slice(1)).toEqual(Array.from({ length: 12 }, () => ({ ok: false, condition: 'MUSTER_STOPPED' })))
  })

  test('finishes cleaning up a removed directory before it goes idle, without further requests', () => {
    const [id] = makeReplica().voters
    const { replica } = makeReplica(['a'], { settings: makeSettings(id, { requestsMax: 20_000 }) })
    turns(replica)
    for (let i = 0; i < 12_000; i++) replica.write(setCommand(`/d/${i}`), () => {})
    turns(replica)
    replica.write({ kind: 'delete', path: '/d', dir: false, recursive: true }, () => {})
    turns(replica)
    expect([replica.store.storeIndex > 12_000, replica.store.isSweeping]).toEqual([true, false])
  })

  test('syncs on a flush request and calls back once the write is on disk', () => {
    const { replica } = makeReplica()
    turns(replica)
    let isFlushed = false
    replica.requestFlush(() => {
      isFlushed = true
    })
    expect(replica.poll()).toMatchObject({ sync: true })
    expect(isFlushed).toBe(false)
    replica.markWritten()
    expect(isFlushed).toBe(true)
  })

  test('runs only one iteration at a time', () => {
    const { replica } = makeReplica()
    expect(replica.poll()).toBeDefined()
    expect(() => replica.poll()).toThrow(/one iteration at a time/)
    replica.markWritten()
    expect(() => replica.markWritten()).toThrow(/ends an iteration/)
  })
})

describe('a replica in a three-member cluster', () => {
  test('does not send its vote before the disk write completes', () => {
    const { replica, sent, voters } = makeReplica(['a', 'b', 'c'])
    const [from] = voters.filter((id) => id !== replica.id)
    if (from === undefined) return
    replica.receive([{ kind: 'vote', from, to: replica.id, term: 3, lastIndex: 1, lastTerm: 0, transfer: false }])
    expect(replica.poll()).toMatchObject({ sync: true })
    replica.flushResults()
    expect(sent).toEqual([])
    replica.markWritten()
    expect(sent).toMatchObject([{ kind: 'voteReply', to: from, granted: true, term: 3 }])
  })

  test('queues a write while there is no leader, and fails it with MUSTER_NO_LEADER on timeout', () => {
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

  test('drops messages when its inbox is full', () => {
    const { replica, voters } = makeReplica(['a', 'b', 'c'])
    const [from] = voters.filter((id) => id !== replica.id)
    if (from === undefined) return
    replica.receive(Array.from({ length: 12 }, () => ({ kind: 'timeoutNow', from, to: replica.id, term: 0 })))
    expect(replica.stats.messagesDropped).toBe(2)
  })

  test('rejects a staged snapshot immediately after it has stopped', () => {
    const { replica } = makeReplica(['a', 'b', 'c'])
    replica.stop()
    const heard: boolean[] = []
    const snapshot = { index: 0, term: 0, stampMs: 0, membership: { voters: [replica.id], learners: [] } }
    const message = { kind: 'installSnapshot', from: replica.id, to: replica.id, term: 1, snapshot } as const
    const store = makeReplica().replica.store
    replica.offerStagedSnapshot(message, { generation: 2, store }, (accepted) => heard.push(accepted))
    expect(heard).toEqual([false])
  })
})
