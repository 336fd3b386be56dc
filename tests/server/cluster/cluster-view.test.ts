/**
 * Tests how one member collects the status of all others. It runs one query round at a time, and reports every member even if that member
 * does not respond.
 */
import { expect, onTestFinished, test } from 'vitest'
import type { PeerReport } from '../../../src/peer/report.ts'
import { type MemberId, memberId } from '../../../src/raft/types.ts'
import { ClusterView } from '../../../src/server/cluster/cluster-view.ts'
import { TestMember } from '../../support/peer-members.ts'
import { REPORT, reportingMember, serverThat } from '../../support/reporting-member.ts'

interface Told {
  readonly leader: string | null
  readonly leaderSinceMs: number | null
  readonly members: readonly (Partial<PeerReport> & Record<string, unknown>)[]
}

const [a, b, c] = ['a', 'b', 'c'].map((id) => memberId(id)) as [MemberId, MemberId, MemberId]
const OWN: PeerReport = { ...REPORT, role: 'follower', leaderSinceMs: 6, followers: [], alarms: [] }

/** The view of `a`, a follower of `b`. */
function viewOf(
  urls: Readonly<Record<string, string>>,
  own = { rounds: 0, leads: false },
  connections: readonly object[] = [],
): ClusterView {
  const { identity } = new TestMember({ id: 'a' })
  const transport = { status: () => connections }
  const list = ['a', ...Object.keys(urls)].map((id) => ({ id, name: `m${id}`, peerURLs: [], clientURLs: [] }))
  const remotes = new Map(Object.entries(urls).map(([id, url]) => [memberId(id), [url]]))
  const view = new ClusterView({
    replica: {
      id: a,
      roleView: { role: 'follower', term: 3, leader: own.leads ? a : b },
      store: { members: { list: () => list } },
      members: { membership: { voters: [a, b], learners: [c] }, remotes: () => remotes },
    },
    reporter: {
      report: async () => {
        own.rounds += 1
        return OWN
      },
      transferLeadership: async () => undefined,
    },
    ...{ transport, identity, tls: undefined, reportTimeoutMs: 300 },
  })
  onTestFinished(() => view.close())
  return view
}

const port = { report: async () => REPORT, transferLeadership: async () => c }

test('reports every member with its lag behind the leader', async () => {
  const { url } = await reportingMember('b', port)
  const mute = await new TestMember({ id: 'c' }).listen()
  onTestFinished(() => mute.close())
  const told = (await viewOf({ b: url, c: mute.url }).getReport(0)) as Told
  expect(told).toMatchObject({ leader: 'b', leaderSinceMs: 5, heartbeatMs: 100, electionMs: 1_000 })
  expect(told.members).toMatchObject([
    { id: 'a', name: 'ma', answers: 'now', role: 'follower', behind: 2, isLearner: false, figures: OWN.figures },
    { id: 'b', answers: 'now', role: 'leader', behind: 0, alarms: REPORT.alarms },
    { id: 'c', answers: 'silent', isLearner: true, behind: null, heardMs: null },
  ])
})

test('reports the last known status of an unresponsive member, without metrics', async () => {
  const { url, close } = await reportingMember('b', port)
  const view = viewOf({ b: url })
  await view.getReport(0)
  await close()
  // More than what the last round had.
  const { members } = (await view.getReport(-1)) as Told
  expect(members[1]).toMatchObject({ answers: 'silent', version: '1.2.3', heardMs: expect.any(Number) })
  expect(members[1]?.figures).toBeUndefined()
  expect(members[0]).toMatchObject({ answers: 'now', behind: null })
})

test('a cached query round is not reused after a peer connection has closed', async () => {
  const { url, close } = await reportingMember('b', port)
  const connection: { id: MemberId; connectedSinceMs?: number } = { id: b, connectedSinceMs: 1 }
  const view = viewOf({ b: url }, undefined, [connection])
  await view.getReport(0)
  await close()
  delete connection.connectedSinceMs
  expect(((await view.getReport(0)) as Told).members[1]).toMatchObject({ answers: 'silent' })
})

test('reports unknown lag for a member that has not replied to the new leader', async () => {
  const followers = REPORT.followers.slice(0, 1).flatMap((like) => [a, c].map((id) => ({ ...like, id, matchIndex: 0 })))
  const { url } = await reportingMember('b', { ...port, report: async () => ({ ...REPORT, followers }) })
  const { members } = (await viewOf({ b: url, c: await serverThat(() => {}) }).getReport(0)) as Told
  expect(members.map(({ behind }) => behind)).toEqual([REPORT.lastIndex, 0, null])
})

test('reports a member that never responds as silent after the timeout', async () => {
  const url = await serverThat(() => {})
  const { members } = (await viewOf({ b: url }).getReport(0)) as Told
  expect(members.map(({ answers }) => answers)).toEqual(['now', 'silent'])
})

test('concurrent callers share one query round, and callers that need more history wait for the next', async () => {
  const own = { rounds: 0, leads: false }
  let open = 0
  let most = 0
  const { url } = await reportingMember('b', {
    ...port,
    report: async () => {
      open += 1
      most = Math.max(most, open)
      await new Promise(setImmediate)
      open -= 1
      return REPORT
    },
  })
  const view = viewOf({ b: url }, own)
  const first = await Promise.all(Array.from({ length: 20 }, () => view.getReport(1_000)))
  expect([new Set(first).size, own.rounds]).toEqual([1, 1])
  // What was found a moment ago is enough for whoever wants no more than that.
  expect(await view.getReport(2_000)).toBe(first[0])
  const more = await Promise.all([0, 500, 0, 1_000].map((sinceMs) => view.getReport(sinceMs)))
  expect([own.rounds, most]).toEqual([2, 1])
  expect(new Set(more.slice(0, 3)).size).toBe(1)
})

test('forwards a leadership transfer to the leader and returns the result', async () => {
  const { url } = await reportingMember('b', port)
  const view = viewOf({ b: url })
  expect(await view.transferLeadership('b')).toEqual({ ok: true, leader: 'c' })
  expect(await view.transferLeadership(undefined)).toEqual({ ok: true, leader: 'c' })
  expect(await view.transferLeadership('c')).toEqual({ ok: false, reason: 'leaderChanged' })
  expect(await viewOf({ b: url }, { rounds: 0, leads: true }).transferLeadership('a')).toEqual({
    ok: false,
    reason: 'noTransferee',
  })
  const mute = await new TestMember({ id: 'b' }).listen()
  onTestFinished(() => mute.close())
  expect(await viewOf({ b: mute.url }).transferLeadership('b')).toEqual({ ok: false, reason: 'noResponse' })
})
