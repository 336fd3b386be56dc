/**
 * The contents of a membership entry: one change to both the Raft membership and the member list.
 *
 * This file encodes changes, maps them to the core and the store, and validates them when they are applied, with the same result on every
 * replica.
 *
 * Adding and removing each take two steps, and clients see the first. `add` creates a learner, which the leader promotes once it has caught
 * up. `remove` demotes the member to a learner, which the leader drops (`forget`) a little later.
 */
import assert from 'node:assert'
import { type MemberId, type Membership, type MembershipChange, memberId } from '../../raft/types.ts'
import type { Command } from '../../store/commands/command.ts'
import type { StoredMemberList } from '../../store/tree/members.ts'

/** A change requested by an operator, or on behalf of a joining member (`admission/join-handler.ts`). */
export type MemberRequest =
  | { readonly kind: 'add'; readonly id: MemberId; readonly peerUrls: readonly string[] }
  | { readonly kind: 'update'; readonly id: MemberId; readonly peerUrls: readonly string[] }
  /** `forDisk` is the data directory that replaces the member. It gets the id that `successorId` computes. */
  | { readonly kind: 'remove'; readonly id: MemberId; readonly forDisk?: string }
  /** Binds the member id to the data directory `disk`. */
  | { readonly kind: 'claim'; readonly id: MemberId; readonly disk: string }

export type MemberChange =
  | Exclude<MemberRequest, { readonly kind: 'update' }>
  | {
      readonly kind: 'update'
      readonly id: MemberId
      readonly peerUrls: readonly string[]
      /**
       * The store index of the last change of `id` that the proposer had seen, or 0 if it did not know `id`. Comparing the URLs is not
       * enough, since they may have been changed back. Undefined in entries that predate this field.
       */
      readonly seenIndex: number | undefined
    }
  /** The learner has caught up: it votes from now on. */
  | { readonly kind: 'promote'; readonly id: MemberId }
  /** The member was removed, and has had time to finish its pending requests. */
  | { readonly kind: 'forget'; readonly id: MemberId }

/** The reason why a change is rejected. */
export type MemberChangeRejection =
  | 'idExists'
  | 'idRemoved'
  | 'idNotFound'
  /** Another member has one of the URLs. */
  | 'peerUrlExists'
  /** A retried update would undo a later one. */
  | 'overtaken'
  /** There are already `LEARNERS_MAX` learners, joining or leaving. */
  | 'tooManyLearners'
  /** No voter would remain. */
  | 'lastVoter'

const KINDS: readonly string[] = ['add', 'update', 'remove', 'promote', 'forget'] satisfies MemberChange['kind'][]
const VERSION = 1
/**
 * Each learner costs the leader memory, endless redialling and retained log. Voters need no limit, since only running members are promoted.
 */
export const LEARNERS_MAX = 16

/**
 * Encodes a change for the log, as JSON of `[version, kind, id, peerUrls, seenIndex, disk]`. The last two are written only where needed. A
 * claim is written as an `add` with a disk.
 */
export function encodeMemberChange(change: MemberChange): Uint8Array {
  const disk = change.kind === 'claim' ? change.disk : change.kind === 'remove' ? change.forDisk : undefined
  if (disk !== undefined) {
    return Buffer.from(JSON.stringify([VERSION, change.kind === 'claim' ? 'add' : 'remove', change.id, [], null, disk]))
  }
  const seen = change.kind === 'update' && change.seenIndex !== undefined ? [change.seenIndex] : []
  const peerUrls = 'peerUrls' in change ? change.peerUrls : []
  return Buffer.from(JSON.stringify([VERSION, change.kind, change.id, peerUrls, ...seen]))
}

/** Reads what `encodeMemberChange` wrote. Fails on anything else: skipping a change would make this member differ from others. */
export function decodeMemberChange(data: Uint8Array): MemberChange {
  const [version, kind, id, peerUrls, seenIndex, disk] = JSON.parse(Buffer.from(data).toString()) as unknown[]
  assert(
    version === VERSION && KINDS.includes(String(kind)) && Array.isArray(peerUrls),
    `cannot apply a membership change of version ${version}: this data needs a newer muster`,
  )
  const change = { kind, id: memberId(String(id)), peerUrls: peerUrls.map(String) }
  if (typeof disk === 'string') {
    return kind === 'add' ? { kind: 'claim', id: change.id, disk } : { kind: 'remove', id: change.id, forDisk: disk }
  }
  if (kind !== 'update') return change as MemberChange
  return { ...change, kind, seenIndex: typeof seenIndex === 'number' ? seenIndex : undefined }
}

/** Returns why `change` is rejected, given this membership and member list, or undefined if it is valid. */
export function validateMemberChange(
  change: MemberChange,
  membership: Membership,
  members: StoredMemberList,
): MemberChangeRejection | undefined {
  const { id } = change
  const { voters } = membership
  switch (change.kind) {
    case 'add':
      if (members.isRemoved(id)) return 'idRemoved'
      if (members.get(id) !== undefined) return 'idExists'
      if (members.findByPeerUrls(change.peerUrls) !== undefined) return 'peerUrlExists'
      return membership.learners.length >= LEARNERS_MAX ? 'tooManyLearners' : undefined
    case 'update': {
      if (members.isRemoved(id)) return 'idRemoved'
      const currentUrls = members.get(id)?.peerURLs
      if (currentUrls === undefined) return 'idNotFound'
      const { peerUrls, seenIndex } = change
      const hasChanged = seenIndex !== undefined && seenIndex !== members.modifiedIndexOf(id)
      if (hasChanged && currentUrls.join() !== peerUrls.join()) return 'overtaken'
      return members.findByPeerUrls(peerUrls, id) === undefined ? undefined : 'peerUrlExists'
    }
    case 'remove':
      if (members.isRemoved(id)) return 'idRemoved'
      if (members.get(id) === undefined) return 'idNotFound'
      return voters.length === 1 && voters[0] === id ? 'lastVoter' : undefined
    case 'promote':
    case 'claim':
      return members.get(id) === undefined ? 'idNotFound' : undefined
    case 'forget':
      return members.isRemoved(id) ? undefined : 'idNotFound'
  }
}

/** The Raft membership change that an accepted change implies, if any. */
export function raftChangeOf({ kind, id }: MemberChange): MembershipChange | undefined {
  switch (kind) {
    case 'add':
      return { kind: 'addLearner', id }
    case 'promote':
      return { kind: 'addVoter', id }
    case 'remove':
      return { kind: 'demote', id }
    case 'forget':
      return { kind: 'remove', id }
    case 'update':
    case 'claim':
      return undefined
  }
}

/** The store command that an accepted change implies, if any. */
export function storeCommandOf(change: MemberChange): Command | undefined {
  const { id } = change
  switch (change.kind) {
    case 'add':
      return { kind: 'putMember', id, peerUrls: change.peerUrls, name: '', clientUrls: [] }
    case 'update':
      return { kind: 'putMember', id, peerUrls: change.peerUrls, name: undefined, clientUrls: undefined }
    case 'remove':
      return { kind: 'removeMember', id }
    case 'promote':
    case 'forget':
    case 'claim':
      return undefined
  }
}
