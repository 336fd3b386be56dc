/** Tests the admission decision of a member whose data directory is not yet bound to a member id, for each possible reply from its peers. */
import { describe, expect, test } from 'vitest'
import { memberId } from '../../../src/raft/types.ts'
import { decideAdmission } from '../../../src/replica/admission/decide.ts'
import {
  joiningMemberOf,
  type LostMemberInfo,
  type StartFlags,
  type UnboundDirectory,
} from '../../../src/replica/admission/enroll.ts'
import type { ClusterListing, JoinProgress, PeerProbeResult } from '../../../src/replica/admission/types.ts'
import { bootstrapState, initialIdentity } from '../../../src/replica/start/bootstrap.ts'

const CLUSTER = ['a', 'b', 'c'].map((name) => ({ name, peerUrls: [`http://${name}`] }))
const idOf = (name: string) => initialIdentity(CLUSTER, name, 't').memberId
const { clusterId, memberId: A } = initialIdentity(CLUSTER, 'a', 't')
const OURS = 'd1'
const PAST: LostMemberInfo = { clusterId, memberId: A, founding: 'f1', members: [] }

const entry = (name: string, hasServed = true, id = idOf(name)) => {
  return { id, name, peerURLs: [`http://${name}`], clientURLs: hasServed ? [`http://${name}:1`] : [] }
}
const OTHERS = [entry('b'), entry('c')]
const FREE = [entry('a', false), ...OTHERS]
const SERVED = [entry('a'), ...OTHERS]

const running = (members: ClusterListing['members'], disks = {}, more = {}, url = 'http://b'): PeerProbeResult => ({
  url,
  listing: { clusterId, members, bindings: { founding: 'f1', disks, hadOlder: false }, ...more },
})
const rosterless = (members: ClusterListing['members']): PeerProbeResult => ({
  url: 'http://c',
  listing: { clusterId, members },
})
const SILENT: PeerProbeResult = { url: 'http://c', silence: 'nobody listens at http://c' }

function decided(
  answers: readonly PeerProbeResult[],
  more: Partial<StartFlags> = {},
  directory: UnboundDirectory = { contents: 'nothing' },
  progress: JoinProgress = { disk: OURS },
) {
  const flags = { name: 'a', peerUrls: ['http://a'], initialCluster: CLUSTER, token: 't', mayRejoin: false }
  const seeker = joiningMemberOf({ ...flags, initialClusterState: 'new', ...more }, directory)
  const first = decideAdmission(seeker, progress, answers, 'f9')
  // It may note what it has learned before it acts.
  return first.progress?.knownCluster ? { ...first, ...decideAdmission(seeker, first.progress, answers, 'f9') } : first
}
const asks = (kind: string, id: string = A, more = {}) => ({
  kind: 'sendRequests',
  requests: [{ joinRequest: { kind, memberId: id }, ...more }],
})
const refuses = (code: string) => ({ kind: 'rejected', code })
const REJOIN = { mayRejoin: true }

describe('an initial member with an empty data directory', () => {
  test('waits while no peer responds', () => {
    expect(decided([SILENT])).toEqual({ kind: 'wait', reasons: ['nobody listens at http://c'] })
  })

  test('bootstraps a single-member cluster immediately', () => {
    const roster = { founding: 'f9', disks: { [A]: OURS } }
    expect(decided([], { initialCluster: CLUSTER.slice(0, 1) })).toMatchObject({ kind: 'bound', bindings: roster })
  })

  test('does not bootstrap with a majority of empty members while a running member responds', () => {
    const empty: PeerProbeResult = {
      url: 'http://c',
      applicant: { clusterId, memberId: idOf('c'), disk: 'd3', pledge: {} },
    }
    expect(decided([empty])).toMatchObject({ kind: 'saveProgress' })
    expect(decided([empty, running(SERVED)], REJOIN)).toMatchObject(asks('replace'))
  })

  test.each([
    ['a member that knows it has run before', running(SERVED), 'wait'],
    ['a restarted member that has not applied its log yet', running(FREE, { [A]: 'd0' }), 'wait'],
    [
      'a surviving member that forced a new cluster',
      running([entry('b')], {}, { clusterId: 'c2', bindings: { disks: {}, isForced: true } }),
      'wait',
    ],
    ['an initial member of some other cluster', running([entry('b')], {}, { clusterId: 'c2' }), 'saveProgress'],
  ])('does not bootstrap after contacting %s, and remembers only conclusive replies', (_, answer, later) => {
    const empty: PeerProbeResult = {
      url: 'http://c',
      applicant: { clusterId, memberId: idOf('c'), disk: 'd3', pledge: {} },
    }
    const { kind, progress } = decided([empty, answer])
    expect(kind).toMatch(/wait|rejected|sendRequests/)
    expect(decided([empty], {}, undefined, progress).kind).toBe(later)
  })

  test('with rejoin, begins a bootstrap only with all initial members, and finishes it with a majority', () => {
    const [b, c] = ['b', 'c'].map((name) => ({
      url: `http://${name}`,
      applicant: { clusterId, memberId: idOf(name), disk: `d${name}`, pledge: {} },
    }))
    expect(decided([b, SILENT], REJOIN)).toMatchObject({ kind: 'wait' })
    const { progress } = decided([b, c], REJOIN)
    const promiser = { ...b, applicant: { ...b.applicant, pledge: progress.pledged.pledge } }
    expect(decided([promiser, SILENT], REJOIN, undefined, progress).progress.pledged.pledge).toHaveProperty('accepted')
  })

  test('does not count initial members that were started with different flags', () => {
    const other: PeerProbeResult = {
      url: 'http://c',
      applicant: { clusterId: 'c2', memberId: idOf('c'), disk: 'd3', pledge: {} },
    }
    expect(decided([other])).toEqual({ kind: 'wait', reasons: [expect.stringMatching(/compare the flags/)] })
  })

  test('claims an unused member id, and starts once the id is bound to its data directory', () => {
    expect(decided([running(FREE)])).toMatchObject(asks('claim'))
    expect(decided([running(FREE, { [A]: OURS })])).toMatchObject({ kind: 'bound', memberId: A })
  })

  test.each([
    ['knows it has run before', running(SERVED)],
    ['runs a release without a binding table and knows it has run before', rosterless(SERVED)],
    ['belongs to a restored cluster', running([entry('a', true, memberId('7')), ...OTHERS], {}, { clusterId: 'c2' })],
  ])('is rejected if one member %s, even though another member lags', (_, knowing) => {
    const lagging = 'listing' in knowing && knowing.listing.clusterId === clusterId ? [running(FREE)] : []
    expect(decided([...lagging, knowing])).toMatchObject(refuses('MUSTER_ALREADY_BOOTSTRAPPED'))
  })

  test('never claims an id bound to another data directory, but requests a new id if that one never served', () => {
    expect(decided([running(FREE, { [A]: 'd0' })])).toMatchObject(asks('retry'))
    expect(decided([running(FREE, { [A]: 'd0' }), running(SERVED)])).toMatchObject(
      refuses('MUSTER_ALREADY_BOOTSTRAPPED'),
    )
  })

  test("fails with MUSTER_MEMBER_REMOVED when it is not in the running cluster's member list", () => {
    expect(decided([running(OTHERS)])).toMatchObject(refuses('MUSTER_MEMBER_REMOVED'))
  })

  test('waits if the only responding member has no binding table and so cannot admit it', () => {
    expect(decided([rosterless(FREE)])).toMatchObject({
      kind: 'wait',
      reasons: [expect.stringContaining('cannot admit')],
    })
    expect(decided([rosterless(FREE), running(FREE)])).toMatchObject(asks('claim'))
  })
})

describe('a member that joins an existing cluster', () => {
  const EXISTING = { initialClusterState: 'existing' } as const

  test('skips a lagging peer that does not list it yet', () => {
    expect(decided([running(OTHERS), running(FREE, {}, {}, 'http://c')], EXISTING)).toMatchObject(
      asks('claim', A, { url: 'http://c' }),
    )
  })

  test.each([
    [[SILENT], /cannot fetch cluster info/],
    [[running(OTHERS)], /member count is unequal/],
    [
      [running([entry('a', false), entry('b'), entry('x', true, memberId('9'))])],
      /no match found for existing member \(9/,
    ],
  ])('is rejected when no peer responds or its flags do not match the member list (case %#)', (answers, said) => {
    expect(decided(answers, EXISTING)).toMatchObject({
      code: 'MUSTER_JOIN_FAILED',
      message: expect.stringMatching(said),
    })
  })

  test('with rejoin, waits for a response and to be added, and joins although its member list is out of date', () => {
    const flags = { ...EXISTING, ...REJOIN }
    expect(decided([SILENT], flags)).toMatchObject({ kind: 'wait' })
    expect(decided([running(OTHERS)], flags)).toEqual({ kind: 'wait', reasons: [expect.stringMatching(/member add/)] })
    expect(decided([running([entry('a', false), entry('b')])], flags)).toMatchObject(asks('claim'))
  })

  test('matches its peer URLs in any order, and treats localhost as 127.0.0.1', () => {
    const peerUrls = ['http://10.0.0.1:7', 'http://127.0.0.1:7']
    const listed = { ...entry('a', false), peerURLs: ['http://LOCALHOST:7', 'http://10.0.0.1:7'] }
    const flags = { ...EXISTING, peerUrls, initialCluster: [{ name: 'a', peerUrls }, ...CLUSTER.slice(1)] }
    expect(decided([running([listed, ...OTHERS])], flags)).toMatchObject(asks('claim'))
  })
})

describe('a member whose data is lost or damaged', () => {
  const lost: UnboundDirectory = { contents: 'lost', formerMember: PAST }

  test('never reuses its old id and never bootstraps a new cluster', () => {
    expect(decided([running(FREE)], REJOIN, lost)).toMatchObject(asks('replace'))
    expect(decided([rosterless(FREE)], REJOIN, lost)).toMatchObject({ kind: 'wait' })
    expect(decided([], { ...REJOIN, initialCluster: CLUSTER.slice(0, 1) }, lost)).toMatchObject({ kind: 'wait' })
  })

  test('claims the member id that an operator has added for its new address', () => {
    const moved: UnboundDirectory = {
      contents: 'lost',
      formerMember: { ...PAST, members: [{ ...entry('a'), peerURLs: ['http://old'] }] },
    }
    expect(decided([running([entry('a', false, memberId('7')), ...OTHERS])], REJOIN, moved)).toMatchObject(
      asks('claim', '7'),
    )
  })

  test('completes a replacement that was interrupted between the removal and the addition', () => {
    expect(decided([running(OTHERS, { 5: OURS })], REJOIN, lost)).toMatchObject(asks('replace', '5'))
  })

  test('keeps damaged files until a majority of the same cluster incarnation has confirmed the rejoin', () => {
    const damaged: UnboundDirectory = { contents: 'damaged', formerMember: PAST }
    expect(decided([running(SERVED)], REJOIN, damaged)).toMatchObject(asks('confirm'))
    const foreign = running(SERVED, {}, { bindings: { founding: 'f2', disks: {}, hadOlder: false } })
    expect(decided([foreign], REJOIN, damaged)).toEqual({
      kind: 'wait',
      reasons: [expect.stringMatching(/another founding/)],
    })
  })
})

test('a restored backup is never discarded to join a running cluster, even if rejoining is allowed', () => {
  const backup: UnboundDirectory = { contents: 'backup', restored: bootstrapState(CLUSTER, 'a', 't', {}) }
  expect(decided([running(SERVED)], REJOIN, backup)).toMatchObject(refuses('MUSTER_RESTORED_ALONE'))
  expect(decided([running(SERVED, {}, { clusterId: 'c2' })], REJOIN, backup)).toMatchObject({ kind: 'wait' })
})

test('a restored member suspects another backup file only if a peer has another cluster', () => {
  const backup: UnboundDirectory = { contents: 'backup', restored: bootstrapState(CLUSTER, 'a', 't', {}) }
  const advice = 'all members must be restored from one file, with the same --index-ahead'
  const stranger = { url: 'http://b', applicant: { clusterId: 'c2', memberId: idOf('b'), disk: 'd2', pledge: {} } }
  expect(decided([SILENT], {}, backup).reasons).toEqual([SILENT.silence])
  expect(decided([stranger], {}, backup).reasons).toContain(advice)
  expect(decided([running(SERVED, {}, { clusterId: 'c2' })], {}, backup).reasons).toContain(advice)
})

test("a joining member waits while a peer's host name is still being resolved", () => {
  const joining = { initialClusterState: 'existing' } as const
  expect(decided([SILENT, { ...SILENT, isUnasked: true }], joining).kind).toBe('wait')
  expect(decided([SILENT], joining)).toMatchObject(refuses('MUSTER_JOIN_FAILED'))
})
