/** Who is given a new place in the cluster, and what is changed for it. */
import { expect, test } from 'vitest'
import { type MemberId, memberId } from '../../../src/raft/types.ts'
import type { MemberAnswer } from '../../../src/replica/membership/member-changes.ts'
import { type MemberRequest, storeCommandOf } from '../../../src/replica/membership/member-entry.ts'
import type { Condition } from '../../../src/replica/ports.ts'
import { bootstrap } from '../../../src/replica/start/bootstrap.ts'
import { replace } from '../../../src/server/recovery/rejoin.ts'
import { RecordedLog } from '../../support/peer-members.ts'

const urlOf = (name: string): string => `http://127.0.0.1:${name.charCodeAt(0)}`

/** A cluster of a, b and c in which changes are made at once. */
function cluster() {
  const names = ['a', 'b', 'c'].map((name) => ({ name, peerUrls: [urlOf(name)] }))
  const { raft, store } = bootstrap(names, 'a', 'test', {})
  const idOf = (name: string): MemberId => memberId(store.members.ownerOf([urlOf(name)])?.id ?? '')
  let { membership } = raft
  const made: string[] = []
  let wallMs = 0
  const apply = (command: Parameters<typeof store.apply>[1]): void => {
    store.apply({ index: store.appliedIndex + 1, term: 1, stampMs: 0 }, command)
  }
  const state = {
    connected: new Set<MemberId>(),
    readAnswer: undefined as Condition | undefined,
    changeAnswer: { ok: true } as MemberAnswer,
  }
  const parts = {
    replica: {
      store,
      members: {
        get membership() {
          return membership
        },
      } as never,
      quorumRead: (done: (refused: Condition | undefined) => void) => done(state.readAnswer),
      changeMembers: (request: MemberRequest, done: (answer: MemberAnswer) => void) => {
        if (state.changeAnswer.ok) {
          made.push(request.kind)
          apply(storeCommandOf({ seenIndex: undefined, ...request } as never))
          if (request.kind === 'add') membership = { ...membership, learners: [request.id] }
        }
        done(state.changeAnswer)
      },
    },
    isConnected: (id: MemberId) => state.connected.has(id),
    // Ids of added members differ by the second.
    clock: { monotonicMs: () => 0, wallMs: () => (wallMs += 1000) },
    log: new RecordedLog(),
  }
  const ask = (id: MemberId, isAgain = false) =>
    replace(parts, { clusterId: raft.identity.clusterId, memberId: id, isAgain })
  const serve = (id: MemberId): void =>
    apply({ kind: 'putMember', id, peerUrls: undefined, name: 'c', clientUrls: ['http://c'] })
  return { state, made, idOf, ask, serve, store }
}

test('the old id is removed and a new one added at its URLs; who asks again is given the same', async () => {
  const { made, idOf, ask, store } = cluster()
  const old = idOf('c')
  const answer = await ask(old)
  const place = idOf('c')
  expect(answer).toEqual({ place })
  expect(place).not.toBe(old)
  expect(store.members.isRemoved(old)).toBe(true)
  expect(await ask(old, true)).toEqual({ place })
  expect(made).toEqual(['remove', 'add'])
})

test('a new id that has served is replaced like any other', async () => {
  const { idOf, ask, serve, store } = cluster()
  const old = idOf('c')
  await ask(old)
  const second = idOf('c')
  serve(second)
  await ask(old, true)
  expect(store.members.isRemoved(second)).toBe(true)
  expect(store.members.list()).toHaveLength(3)
})

test('one that an operator removed, and that never asked, is told so', async () => {
  const { made, idOf, ask, store } = cluster()
  const old = idOf('c')
  store.apply({ index: 2, term: 1, stampMs: 0 }, { kind: 'removeMember', id: old })
  expect(await ask(old)).toMatchObject({ status: 410, code: 'MUSTER_PEER_REMOVED' })
  expect(made).toEqual([])
})

type State = ReturnType<typeof cluster>['state']
const NOBODY_LEADS: Condition = { ok: false, condition: 'MUSTER_NO_LEADER' }

test.each<[string, (id: MemberId) => Partial<State>, RegExp]>([
  ['a member that is connected', (id) => ({ connected: new Set([id]) }), /runs at .* and is healthy/],
  ['no majority', () => ({ readAnswer: NOBODY_LEADS }), /not a majority/],
  ['a change that is not made', () => ({ changeAnswer: { ok: false, refusal: 'lastVoter' } }), /lastVoter/],
])('nothing is changed for %s, and the reason is told', async (_, stateOf, said) => {
  const { state, made, idOf, ask } = cluster()
  Object.assign(state, stateOf(idOf('c')))
  const refused = { status: 503, code: 'MUSTER_PEER_REJOIN_REFUSED', message: expect.stringMatching(said) }
  expect(await ask(idOf('c'))).toMatchObject(refused)
  expect(made).toEqual([])
})

test('an id that nobody has heard of gets no place', async () => {
  expect(await cluster().ask(memberId('1'))).toMatchObject({ message: 'no member 1 is known' })
})
