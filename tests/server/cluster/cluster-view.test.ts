/** One member asks all others how they are: one round at a time, and something is told of each whatever happens. */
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
      handOver: async () => undefined,
    },
    ...{ transport, identity, tls: undefined, reportTimeoutMs: 300 },
  })
  onTestFinished(() => view.close())
  return view
}

const port = { report: async () => REPORT, handOver: async () => c }

test('each member is told of, with how far it is behind the leader', async () => {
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

test('of a member that answers no more the last is told that it said, without figures', async () => {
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

test('a recent round is not reused once a peer connection has closed', async () => {
  const { url, close } = await reportingMember('b', port)
  const connection: { id: MemberId; connectedSinceMs?: number } = { id: b, connectedSinceMs: 1 }
  const view = viewOf({ b: url }, undefined, [connection])
  await view.getReport(0)
  await close()
  delete connection.connectedSinceMs
  expect(((await view.getReport(0)) as Told).members[1]).toMatchObject({ answers: 'silent' })
})

test('a new leader does not know how far behind a silent member is', async () => {
  const followers = REPORT.followers.slice(0, 1).flatMap((like) => [a, c].map((id) => ({ ...like, id, matchIndex: 0 })))
  const { url } = await reportingMember('b', { ...port, report: async () => ({ ...REPORT, followers }) })
  const { members } = (await viewOf({ b: url, c: await serverThat(() => {}) }).getReport(0)) as Told
  expect(members.map(({ behind }) => behind)).toEqual([REPORT.lastIndex, 0, null])
})

test('a member that never answers holds up nobody for longer than was said', async () => {
  const url = await serverThat(() => {})
  const { members } = (await viewOf({ b: url }).getReport(0)) as Told
  expect(members.map(({ answers }) => answers)).toEqual(['now', 'silent'])
})

test('there is one round at a time, which all who wait share, and who wants more waits for the next', async () => {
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

test('a hand-over is asked of the leader, and says what came of it', async () => {
  const { url } = await reportingMember('b', port)
  const view = viewOf({ b: url })
  expect(await view.handOver('b')).toEqual({ ok: true, leader: 'c' })
  expect(await view.handOver(undefined)).toEqual({ ok: true, leader: 'c' })
  expect(await view.handOver('c')).toEqual({ ok: false, reason: 'moved' })
  expect(await viewOf({ b: url }, { rounds: 0, leads: true }).handOver('a')).toEqual({ ok: false, reason: 'nobody' })
  const mute = await new TestMember({ id: 'b' }).listen()
  onTestFinished(() => mute.close())
  expect(await viewOf({ b: mute.url }).handOver('b')).toEqual({ ok: false, reason: 'silent' })
})
