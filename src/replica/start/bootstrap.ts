/**
 * Derives member and cluster ids, and builds the initial state of a new cluster.
 *
 * All members compute the same result from the same options, so they can start in any order.
 */
import { createHash } from 'node:crypto'
import { compareMemberIds, type MemberId, type Membership, memberId, type SnapshotMeta } from '../../raft/types.ts'
import type { StoreOptions } from '../../store/options.ts'
import { StateMachine } from '../../store/state-machine.ts'
import type { MemberIdentity, StoredMemberState } from '../disk.ts'

/** One member as `--initial-cluster` names it. */
export interface InitialMember {
  readonly name: string
  readonly peerUrls: readonly string[]
}

const BOOTSTRAP_INDEX = 1

function hashToId(parts: readonly (string | Uint8Array)[]): string {
  const hash = createHash('sha1')
  for (const part of parts) hash.update(part)
  return hash.digest('hex').slice(0, 16).replace(/^0+/, '')
}

/** Id of an initial member: from its sorted peer URLs and the cluster token. */
export function initialMemberId(peerUrls: readonly string[], token: string): MemberId {
  return memberId(hashToId([...[...peerUrls].sort(), token]))
}

/** Id of a member that is added at run time: from its sorted peer URLs and the time, whole seconds since 1970 of `wallMs`. */
export function addedMemberId(peerUrls: readonly string[], wallMs: number): MemberId {
  return memberId(hashToId([...[...peerUrls].sort(), String(Math.floor(wallMs / 1000))]))
}

/** The id of the member that replaces `lostId`, given the id of its data directory (`disk`). Every member computes the same id. */
export function successorId(lostId: MemberId, disk: string): MemberId {
  return memberId(hashToId([lostId, disk]))
}

/** Id of a cluster: from the ids of its initial members in ascending order. */
export function clusterId(ids: readonly MemberId[]): string {
  const bytes = [...ids].sort(compareMemberIds).map((id) => Buffer.from(id.padStart(16, '0'), 'hex'))
  return hashToId(bytes)
}

/** The identity of the named member in a new cluster. @param name Must be one of `members`. */
export function initialIdentity(members: readonly InitialMember[], name: string, token: string): MemberIdentity {
  const self = members.find((member) => member.name === name)
  if (self === undefined) throw new TypeError(`cannot bootstrap as "${name}": it is not among the initial members`)
  const ids = members.map(({ peerUrls }) => initialMemberId(peerUrls, token))
  return { clusterId: clusterId(ids), memberId: initialMemberId(self.peerUrls, token) }
}

/**
 * Builds the initial state of a cluster: only the membership and the member list. It counts as entry 1, which is in no log. A member that
 * joins later starts at entry 0, so it always gets a snapshot, and never a log without its base state.
 *
 * @param name Must be one of `members`.
 */
export function bootstrapState(
  members: readonly InitialMember[],
  name: string,
  token: string,
  options: StoreOptions,
): StoredMemberState {
  const identity = initialIdentity(members, name, token)
  const initial = members
    .map(({ peerUrls }) => ({ id: initialMemberId(peerUrls, token), peerUrls }))
    .sort((a, b) => compareMemberIds(a.id, b.id))
  const membership: Membership = { voters: initial.map(({ id }) => id), learners: [] }
  const store = new StateMachine(options)
  store.addInitialMembers(
    initial.map((member) => ({ kind: 'putMember', ...member, name: undefined, clientUrls: undefined })),
  )
  store.apply({ index: BOOTSTRAP_INDEX, term: 0, stampMs: 0 }, undefined)
  const logStart: SnapshotMeta = { index: BOOTSTRAP_INDEX, term: 0, stampMs: 0, membership }
  return {
    raft: {
      identity,
      hardState: { term: 0, vote: undefined, commitIndex: BOOTSTRAP_INDEX },
      logStart,
      membership,
      entries: [],
    },
    store,
  }
}
