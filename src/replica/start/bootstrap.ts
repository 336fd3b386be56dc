/**
 * New cluster or restart: what a member starts from.
 *
 * Owns: ids derived from the initial cluster, and the state every member of a new cluster shares before the first entry.
 * All members compute the same from the same options, so nobody has to be first.
 */
import { createHash } from 'node:crypto'
import { compareMemberIds, type MemberId, type Membership, memberId, type SnapshotMeta } from '../../raft/types.ts'
import type { StoreOptions } from '../../store/options.ts'
import { StateMachine } from '../../store/state-machine.ts'
import type { Identity, MemberState } from '../disk.ts'

/** One member as `--initial-cluster` names it. */
export interface InitialMember {
  readonly name: string
  readonly peerUrls: readonly string[]
}

const FOUNDING_INDEX = 1

function firstEightBytes(parts: readonly (string | Uint8Array)[]): string {
  const hash = createHash('sha1')
  for (const part of parts) hash.update(part)
  return hash.digest('hex').slice(0, 16).replace(/^0+/, '')
}

/** Id of an initial member: from its sorted peer URLs and the cluster token. */
export function initialMemberId(peerUrls: readonly string[], token: string): MemberId {
  return memberId(firstEightBytes([...[...peerUrls].sort(), token]))
}

/** Id of a member that is added at run time: from its sorted peer URLs and the time, whole seconds since 1970 of `wallMs`. */
export function addedMemberId(peerUrls: readonly string[], wallMs: number): MemberId {
  return memberId(firstEightBytes([...[...peerUrls].sort(), String(Math.floor(wallMs / 1000))]))
}

/** Id under which `disk` goes on for the member `lost`. Every member computes the same. */
export function successorId(lost: MemberId, disk: string): MemberId {
  return memberId(firstEightBytes([lost, disk]))
}

/** Id of a cluster: from the ids of its initial members in ascending order. */
export function clusterId(ids: readonly MemberId[]): string {
  const bytes = [...ids].sort(compareMemberIds).map((id) => Buffer.from(id.padStart(16, '0'), 'hex'))
  return firstEightBytes(bytes)
}

/** Who the member of that name is in a new cluster. @param name must be one of `members`. */
export function initialIdentity(members: readonly InitialMember[], name: string, token: string): Identity {
  const self = members.find((member) => member.name === name)
  if (self === undefined) throw new TypeError(`cannot bootstrap as "${name}": it is not among the initial members`)
  const ids = members.map(({ peerUrls }) => initialMemberId(peerUrls, token))
  return { clusterId: clusterId(ids), memberId: initialMemberId(self.peerUrls, token) }
}

/**
 * The state that a cluster begins with: membership and member list, nothing else. It counts as entry 1, which nobody holds: a
 * member that joins later holds no state at all, entry 0, and so is sent a snapshot and never a log that does not fit it.
 *
 * @param name must be one of `members`.
 */
export function bootstrap(
  members: readonly InitialMember[],
  name: string,
  token: string,
  options: StoreOptions,
): MemberState {
  const identity = initialIdentity(members, name, token)
  const founders = members
    .map(({ peerUrls }) => ({ id: initialMemberId(peerUrls, token), peerUrls }))
    .sort((a, b) => compareMemberIds(a.id, b.id))
  const membership: Membership = { voters: founders.map(({ id }) => id), learners: [] }
  const store = new StateMachine(options)
  store.addInitialMembers(
    founders.map((founder) => ({ kind: 'putMember', ...founder, name: undefined, clientUrls: undefined })),
  )
  store.apply({ index: FOUNDING_INDEX, term: 0, stampMs: 0 }, undefined)
  const logStart: SnapshotMeta = { index: FOUNDING_INDEX, term: 0, stampMs: 0, membership }
  return {
    raft: {
      identity,
      hardState: { term: 0, vote: undefined, commitIndex: FOUNDING_INDEX },
      logStart,
      membership,
      entries: [],
    },
    store,
  }
}
