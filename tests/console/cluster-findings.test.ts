/**
 * Tests the health findings of the Cluster page. Each problem is reported with advice on what to do, and a healthy cluster has no findings.
 */
import { expect, test } from 'vitest'
import type { ClusterMember, ClusterOverview } from '../../console/api/cluster.ts'
import { findProblems } from '../../console/pages/cluster/findings.ts'

function member(name: string, changes: Partial<ClusterMember> = {}): ClusterMember {
  return {
    ...{ id: `id-${name}`, name, peerURLs: [`http://${name}:2380`], clientURLs: [`http://${name}:2379`] },
    ...{ isLearner: false, answers: 'now', heardMs: 0, behind: 0, role: 'follower', version: '1.3.0', alarms: [] },
    ...{ diskBytes: 100e9, diskFreeBytes: 50e9 },
    ...changes,
  }
}

const SILENT: Partial<ClusterMember> = { answers: 'silent', heardMs: null, problem: 'nobody listens there' }

function report(members: readonly ClusterMember[], changes: Partial<ClusterOverview> = {}): ClusterOverview {
  const [first] = members
  return {
    ...{ clusterId: 'c', asked: first?.id ?? '', wallMs: 0, leader: first?.id ?? null, leaderSinceMs: 0 },
    ...{ heartbeatMs: 100, electionMs: 1000, members },
    ...changes,
  }
}

function said(members: readonly ClusterMember[], changes?: Partial<ClusterOverview>): readonly string[] {
  return findProblems(report(members, changes)).map(({ kind, text }) => `${kind}: ${text}`)
}

test('reports no findings for a healthy cluster', () => {
  expect(said([member('a')])).toEqual([])
  expect(said([member('a'), member('b'), member('c', { behind: 300 })])).toEqual([])
})

test('reports an unreachable member, and warns that one more failure will stop writes', () => {
  expect(said([member('a'), member('b'), member('c', SILENT)])).toEqual([
    'bad: c is unreachable (nobody listens there). Restart it, or remove it if it is gone for good.',
    'warn: One more failure will stop writes: 2 of 3 voting members can be reached, and 2 are needed. Restart or replace c.',
  ])
  expect(said([member('a'), member('b')])).toEqual([
    'warn: One more failure will stop writes: 2 of 2 voting members can be reached, and 2 are needed. Add a member.',
  ])
})

test('explains a missing leader as a lost majority, a running election or a partitioned member', () => {
  const alone = said([member('a'), member('b', SILENT), member('c', SILENT)], { leader: null })
  expect(alone[0]).toBe(
    'bad: The majority is lost, so writes fail: 1 of 3 voting members can be reached, and 2 are needed. Start b and c.',
  )
  const all = [member('a'), member('b'), member('c')]
  expect(said(all, { leader: null })).toEqual([expect.stringContaining('An election takes a second or two')])
  const elsewhere = [member('a'), member('b', { role: 'leader' }), member('c')]
  expect(said(elsewhere, { leader: null })).toEqual([expect.stringContaining('a cannot reach the leader, b.')])
})

test.each<[string, Partial<ClusterMember>]>([
  ['warn: d runs, but does not serve yet: waiting.', { starting: 'waiting' }],
  ['bad: d: its data are damaged', { alarms: [{ code: 'X', text: 'its data are damaged' }] }],
  ['warn: The disk of d is nearly full: 10 GB of 100 GB are free.', { diskFreeBytes: 10e9 }],
  ['bad: The disk of d is nearly full: 1 GB of 100 GB are free.', { diskFreeBytes: 1e9 }],
  ['warn: d is about 6,000 entries behind the leader.', { behind: 6123 }],
  ['warn: d is catching up.', { isLearner: true, behind: 6000 }],
  ['warn: Members have different versions: a, b and c run 1.3.0 and d runs 2.0.0.', { version: '2.0.0' }],
])('reports the finding "%s" exactly once', (text, changes) => {
  const lines = said([member('a'), member('b'), member('c'), member('d', changes)])
  expect(lines.filter((line) => line.startsWith(text))).toHaveLength(1)
})

test.each([null, 'id-a'])('advises no removal without a majority, while the leader is %s', (leader) => {
  const lines = said([member('a'), member('b', SILENT), member('c', SILENT)], { leader })
  expect(lines[0]).toMatch(/^bad: .* Start b and c\.$/)
  expect(lines.join()).not.toMatch(/remove|replace/)
})
