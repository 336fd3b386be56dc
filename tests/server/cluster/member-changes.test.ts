/**
 * Tests which membership changes are refused before they are proposed (`--strict-reconfig-check`), and the results returned for proposed
 * changes.
 */
import { describe, expect, test } from 'vitest'
import { memberId } from '../../../src/raft/types.ts'
import type { MemberChangeResult } from '../../../src/replica/membership/member-changes.ts'
import type { MemberRequest } from '../../../src/replica/membership/member-entry.ts'
import type { ReplicaMembers } from '../../../src/replica/membership/members.ts'
import { requestFailure } from '../../../src/replica/requests/waiters.ts'
import { MemberChangeService } from '../../../src/server/cluster/member-changes.ts'
import { StateMachine } from '../../../src/store/state-machine.ts'

const NOW_MS = 100_000
const ME = memberId('a1')
const URLS = ['http://new:2380']

interface Setup {
  /** Ids with the monotonic time since when they are connected; undefined for those that are not. Names: those that have started. */
  readonly others: Readonly<Record<string, number | undefined>>
  readonly unstarted?: readonly string[]
  /** Ids of those that have no vote yet, though their names may be known. */
  readonly learners?: readonly string[]
  readonly isStrict?: boolean
  readonly answer?: MemberChangeResult
}

const ALLOW = (done) => done(undefined)

function makeChanges({ others, unstarted = [], learners = [], isStrict = true, answer = { ok: true } }: Setup) {
  const store = new StateMachine()
  store.addInitialMembers(
    [ME, ...Object.keys(others)].map((id) => {
      const name = unstarted.includes(id) ? '' : id
      return { kind: 'putMember', id, peerUrls: [`http://${id}:1`], name, clientUrls: undefined }
    }),
  )
  const asked: MemberRequest[] = []
  const reasons: string[] = []
  const nothing = (): void => {}
  const changes = new MemberChangeService({
    replica: {
      id: ME,
      store,
      members: {
        membership: {
          voters: [ME, ...Object.keys(others).map(memberId)].filter((id) => !learners.includes(id)),
          learners: learners.map(memberId),
        },
      } as unknown as ReplicaMembers,
      changeMembers: (request, done) => {
        asked.push(request)
        done(answer)
      },
    },
    transport: {
      status: () =>
        Object.entries(others).map(([id, connectedSinceMs]) => ({
          ...{ id: memberId(id), urls: [], queuedBytes: 0 },
          ...{ connectedSinceMs, lastFailure: undefined, traffic: {} as never },
        })),
    },
    clock: { monotonicMs: () => NOW_MS, wallMs: () => 1_800_000_000_000 },
    log: { debug: nothing, info: nothing, error: nothing, warn: (fields) => reasons.push(JSON.stringify(fields)) },
    isStrict,
  })
  const heard: unknown[] = []
  const hear = (told: unknown): void => void heard.push(told)
  return { changes, asked, reasons, heard, hear }
}

const FAILED = {
  ok: false,
  reason: 'failed',
  why: expect.stringMatching(/^\S.*: .* \(MUSTER_[A-Z_]+\)$/),
  code: expect.stringMatching(/^MUSTER_/),
}
const LONG_AGO = 0
const JUST_NOW = NOW_MS - 100

describe('adding a member', () => {
  test('proposes the change with a generated member id, and returns the new member', () => {
    const { changes, asked, heard, hear } = makeChanges({ others: { b2: LONG_AGO, c3: LONG_AGO } })
    changes.add(URLS, hear, ALLOW)
    expect(asked).toMatchObject([{ kind: 'add', peerUrls: URLS }])
    expect(heard).toEqual([{ ok: true, member: { id: asked[0]?.id, name: '', peerURLs: URLS, clientURLs: [] } }])
  })

  test.each([
    [
      'a member is not connected',
      { others: { b2: LONG_AGO, c3: undefined } },
      'c3 (c3) cannot be reached by the member that was asked: start it, or remove it',
    ],
    [
      'a member has only just connected',
      { others: { b2: LONG_AGO, c3: JUST_NOW } },
      'c3 (c3) was connected a moment ago: ask again in 5 s',
    ],
    [
      'too few members have started',
      { others: { b2: LONG_AGO, c3: undefined }, learners: ['b2'], unstarted: ['c3'] },
      'b2 (b2) does not vote yet: wait until it has caught up; the member at http://c3:1 (c3) was added and has not started: start it, or remove it',
    ],
    [
      'the second member is still a learner',
      { others: { b2: LONG_AGO }, learners: ['b2'] },
      'b2 (b2) does not vote yet: wait until it has caught up',
    ],
    [
      'the second member has not started',
      { others: { b2: undefined }, unstarted: ['b2'] },
      'the member at http://b2:1 (b2) was added and has not started: start it, or remove it',
    ],
  ])('is refused while %s, and the response and the log give the reason', (_, setup, sentence) => {
    const strict = makeChanges(setup)
    strict.changes.add(URLS, strict.hear, ALLOW)
    expect(strict.asked).toEqual([])
    expect(strict.heard).toEqual([
      { ok: false, reason: 'failed', why: `${sentence} (MUSTER_MEMBERS_UNSETTLED)`, code: 'MUSTER_MEMBERS_UNSETTLED' },
    ])
    expect(strict.reasons).toHaveLength(1)
    expect(strict.reasons[0]).toContain(sentence)

    const lax = makeChanges({ ...setup, isStrict: false })
    lax.changes.add(URLS, lax.hear, ALLOW)
    expect(lax.asked).toHaveLength(1)
  })

  test('is always allowed in a single-member cluster', () => {
    const { changes, asked, hear } = makeChanges({ others: {} })
    changes.add(URLS, hear, ALLOW)
    expect(asked).toHaveLength(1)
  })
})

describe('removing a member', () => {
  test.each([
    ['a healthy member', { others: { b2: LONG_AGO, c3: LONG_AGO } }, 'b2', true],
    ['the local member', { others: { b2: LONG_AGO, c3: LONG_AGO } }, 'a1', true],
    ['a member that is down', { others: { b2: LONG_AGO, c3: undefined } }, 'c3', true],
    ['a healthy member while another is down', { others: { b2: LONG_AGO, c3: undefined } }, 'b2', false],
    [
      'one of two members while the other has not started',
      { others: { b2: undefined }, unstarted: ['b2'] },
      'a1',
      false,
    ],
    [
      'a joining member that is connected but has not started',
      { others: { b2: LONG_AGO }, unstarted: ['b2'] },
      'b2',
      true,
    ],
    [
      'one of two members while the other is still a learner',
      { others: { b2: LONG_AGO }, learners: ['b2'] },
      'a1',
      false,
    ],
    ['the only member', { others: {} }, 'a1', false],
    ['an unknown member (rejected later, when the entry is applied)', { others: {} }, 'dd', true],
  ] as const)('is allowed only if a quorum remains, when the target is %s', (_, setup, id, isAsked) => {
    const { changes, asked, heard, hear } = makeChanges(setup)
    changes.remove(id, hear, ALLOW)
    expect(asked).toHaveLength(isAsked ? 1 : 0)
    expect(heard).toEqual([isAsked ? { ok: true } : FAILED])
  })
})

test.each([
  [
    { ok: false, refusal: 'peerUrlExists' },
    { ok: false, reason: 'peerUrlExists' },
  ],
  [
    { ok: false, refusal: 'idNotFound' },
    { ok: false, reason: 'idNotFound' },
  ],
  [{ ok: false, refusal: 'lastVoter' }, FAILED],
  [requestFailure('MUSTER_TIMEOUT'), FAILED],
] as const)('the proposal result %j is returned to the caller as %j', (answer, told) => {
  const { changes, heard, hear } = makeChanges({ others: {}, answer })
  changes.update('a1', URLS, hear, ALLOW)
  expect(heard).toEqual([told])
})

test.for([
  ['denied', { ok: false, reason: 'denied' }],
  [requestFailure('MUSTER_TIMEOUT'), FAILED],
] as const)('nothing is proposed when authorization fails with %j', ([refusal, told]) => {
  const { changes, asked, heard, hear } = makeChanges({ others: {} })
  changes.update('a1', URLS, hear, (done) => done(refusal))
  expect([asked, heard]).toEqual([[], [told]])
})
