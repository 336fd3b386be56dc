/** Tests that a membership change on one replica keeps Raft, the member list, the transport and the disk consistent. */
import { expect, test } from 'vitest'
import { RAFT_DEFAULTS } from '../../../src/raft/config.ts'
import { memberId } from '../../../src/raft/types.ts'
import type { MemberChangeResult } from '../../../src/replica/membership/member-changes.ts'
import type { MemberRequest } from '../../../src/replica/membership/member-entry.ts'
import type { Replica } from '../../../src/replica/replica.ts'
import { makeReplica, makeSettings, turns } from '../builders.ts'

const NEW = memberId('b2')
const URLS = ['http://b:2380']

function makeLoneReplica() {
  const told: (readonly [string, readonly string[]])[][] = []
  const state = { removed: 0 }
  const made = makeReplica(['a'], {
    transport: { send: () => {}, sendSnapshot: () => {}, setRemotes: (remotes) => told.push([...remotes]) },
    onRemoved: () => {
      state.removed++
    },
  })
  turns(made.replica)
  return { ...made, told, state }
}

function change(replica: Replica, request: MemberRequest): MemberChangeResult | undefined {
  let heard: MemberChangeResult | undefined
  replica.changeMembers(request, (answer) => {
    heard = answer
  })
  turns(replica)
  return heard
}

test('an added member becomes a learner, is listed, is passed to the transport and is persisted immediately', () => {
  const { replica, told } = makeLoneReplica()
  replica.changeMembers({ kind: 'add', id: NEW, peerUrls: URLS }, () => {})
  const saving = turns(replica).filter(({ checkpoint }) => checkpoint !== undefined)
  const membership = { voters: [replica.id], learners: [NEW] }
  expect(replica.members.membership).toEqual(membership)
  expect(saving).toMatchObject([
    { sync: true, checkpoint: { membership }, metadata: { hardState: { commitIndex: replica.commitIndex } } },
  ])
  expect(replica.store.members.get(NEW)).toEqual({ id: NEW, name: '', peerURLs: URLS, clientURLs: [] })
  expect(told).toEqual([[[NEW, URLS]]])
  expect(replica.members.isOnlyVoter).toBe(true)
})

test('an updated member is contacted at its new URLs, and a removed member stays connected for a while', () => {
  const { replica, told } = makeLoneReplica()
  change(replica, { kind: 'add', id: NEW, peerUrls: URLS })
  const moved = ['http://b:2390']
  expect(change(replica, { kind: 'update', id: NEW, peerUrls: moved })).toEqual({ ok: true })
  expect(change(replica, { kind: 'remove', id: NEW })).toEqual({ ok: true })
  expect(told.slice(1)).toEqual([[[NEW, moved]], [[NEW, moved]]])
  expect(replica.store.members.get(NEW)).toBeUndefined()
  expect(replica.members.receivesLog(NEW)).toBe(true)
})

test('a removed member is dropped from the transport and the statistics after a grace period', () => {
  const { replica, told, pass } = makeLoneReplica()
  change(replica, { kind: 'add', id: NEW, peerUrls: URLS })
  change(replica, { kind: 'remove', id: NEW })
  replica.onUnreachable(NEW)
  expect(replica.stats.followers.has(NEW)).toBe(true)
  for (let waited = 0; waited < 1500 && replica.members.receivesLog(NEW); waited += 100) {
    pass(100)
    replica.tick()
    turns(replica)
  }
  expect(replica.members.membership.learners).toEqual([])
  expect(told.at(-1)).toEqual([])
  expect(replica.stats.followers.has(NEW)).toBe(false)
})

test('removing the last voter or an unknown member is rejected and changes nothing', () => {
  const { replica, told, state } = makeLoneReplica()
  const before = replica.members.membership
  expect(change(replica, { kind: 'remove', id: replica.id })).toEqual({ ok: false, refusal: 'lastVoter' })
  expect(change(replica, { kind: 'remove', id: NEW })).toEqual({ ok: false, refusal: 'idNotFound' })
  expect(replica.members.membership).toBe(before)
  expect(told).toEqual([])
  expect(state.removed).toBe(0)
})

test('a removed learner may campaign after a restart, because the disk does not record whether it was a voter', () => {
  const { replica: leader } = makeLoneReplica()
  change(leader, { kind: 'add', id: NEW, peerUrls: URLS })
  change(leader, { kind: 'remove', id: NEW })
  const { membership } = leader.members
  const { term, appliedIndex: index } = leader.status()
  const { replica, sent } = makeReplica(['a'], {
    settings: makeSettings(NEW),
    store: leader.store,
    restored: {
      identity: { clusterId: 'c', memberId: NEW },
      hardState: { term, vote: undefined, commitIndex: index },
      logStart: { index, term, stampMs: 0, membership },
      membership,
      entries: [],
    },
  })
  const wait = (timeouts: number): void => {
    for (let tick = 0; tick < timeouts * RAFT_DEFAULTS.electionTicks; tick++) replica.tick()
    turns(replica)
  }
  // Those that vote go first, and one vote of theirs is what it needs: it does not count itself.
  wait(3)
  expect(sent).toEqual([])
  wait(1)
  expect(sent).toMatchObject([{ kind: 'preVote', to: leader.id }])
  expect(replica.roleView.role).toBe('preCandidate')
})

test('a stopped replica fails pending and new membership changes with MUSTER_STOPPED', () => {
  const { replica } = makeReplica(['a', 'b', 'c'])
  const heard: MemberChangeResult[] = []
  const ask = (): void => replica.changeMembers({ kind: 'remove', id: replica.id }, (answer) => heard.push(answer))
  ask()
  replica.stop()
  ask()
  expect(heard).toEqual([
    { ok: false, condition: 'MUSTER_STOPPED' },
    { ok: false, condition: 'MUSTER_STOPPED' },
  ])
})

test('a voter that lost its log is logged once, and its messages are ignored', () => {
  const lines: string[] = []
  const nothing = (): void => {}
  const log = { debug: nothing, info: nothing, warn: nothing, error: (_: object, line: string) => lines.push(line) }
  const { replica } = makeReplica(['a', 'b', 'c'], { log })
  const [b, c] = replica.members.remotes().keys()
  for (const lost of [undefined, b, b]) replica.members.reportRolledBack(lost)
  expect(replica.members.filterTrusted([{ from: b }, { from: c }])).toEqual([{ from: c }])
  expect(lines).toEqual([
    expect.stringMatching(/came back without the log.*remove it from the cluster and add it again$/),
  ])
})
