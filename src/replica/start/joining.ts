/**
 * Builds the initial state of a member that joins a running cluster: no data, only the member list.
 *
 * The state is at entry 0, before the bootstrap entry, so the leader has to send a snapshot. Until then the member treats itself as a
 * learner, and never campaigns.
 */
import type { MemberJson } from '../../api.ts'
import type { MemberId } from '../../raft/types.ts'
import { memberId } from '../../raft/types.ts'
import type { StoreOptions } from '../../store/options.ts'
import { StateMachine } from '../../store/state-machine.ts'
import type { StoredMemberState } from '../disk.ts'

/** @param members All members, including `self`, as a running member lists them. */
export function joiningState(
  clusterId: string,
  self: MemberId,
  members: readonly MemberJson[],
  options: StoreOptions,
): StoredMemberState {
  const store = new StateMachine(options)
  store.addInitialMembers(
    members.map(({ id, name, peerURLs, clientURLs }) => ({
      kind: 'putMember',
      id,
      peerUrls: peerURLs,
      name,
      clientUrls: clientURLs,
    })),
  )
  const voters = members.map(({ id }) => memberId(id)).filter((id) => id !== self)
  const membership = { voters, learners: [self] }
  return {
    raft: {
      identity: { clusterId, memberId: self },
      hardState: { term: 0, vote: undefined, commitIndex: 0 },
      logStart: { index: 0, term: 0, stampMs: 0, membership },
      membership,
      entries: [],
    },
    store,
  }
}
