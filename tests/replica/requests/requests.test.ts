/** Tests how client requests are prepared before they are proposed. */
import { expect, test } from 'vitest'
import { memberId } from '../../../src/raft/types.ts'
import { MemberChangeQueue } from '../../../src/replica/membership/member-changes.ts'
import { Requests } from '../../../src/replica/requests/requests.ts'
import { RequestWaiters } from '../../../src/replica/requests/waiters.ts'
import { StateMachine } from '../../../src/store/state-machine.ts'
import { ME } from '../builders.ts'

const NEW = memberId('b2')

function makeRequests() {
  const store = new StateMachine()
  const requests = new Requests({
    id: ME,
    store,
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
    waiters: new RequestWaiters(10, 1000),
    changes: new MemberChangeQueue(),
    waitMsMax: 1000,
    firstSeq: 1,
  })
  return { store, requests }
}

test("a member update carries the index of that member's last known change, or 0 if the member is unknown", () => {
  const { store, requests } = makeRequests()
  const request = { kind: 'update', id: NEW, peerUrls: ['http://b:3'] } as const
  expect(requests.changeProposer.prepare(request)).toEqual({ ...request, seenIndex: 0 })
  store.addInitialMembers([{ kind: 'putMember', id: NEW, peerUrls: ['http://b:1'], name: 'b', clientUrls: [] }])
  expect(requests.changeProposer.prepare(request)).toEqual({ ...request, seenIndex: 1 })
})
