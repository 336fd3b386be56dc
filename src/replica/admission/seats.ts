/**
 * The side of a running member: giving a seat to a disk that asks for one.
 *
 * Owns: who gets one, and the changes that make it. Each goes through the log, so all members agree on the one disk of an id. A lost
 * seat is not given again, since its votes and acknowledgements are forgotten: its id is removed, and a new one is added at the same
 * peer URLs. Every step may have been made before. Leaves to others: when the new id votes (`learner-promotion.ts`).
 *
 * `--strict-reconfig-check` has no say: the old member counts in majorities and is not there, the new one counts once it is.
 */
import type { Log } from '../../platform/logger.ts'
import type { MemberId } from '../../raft/types.ts'
import type { MemberRequest } from '../membership/member-entry.ts'
import type { Replica } from '../replica.ts'
import { successorId } from '../start/bootstrap.ts'
import { type SeatAnswer, type SeatWish, sameUrls } from './seeker.ts'

export interface SeatParts {
  readonly replica: Pick<Replica, 'quorumRead' | 'changeMembers' | 'store' | 'members'>
  /** Whether a stream between `id` and this member stands, in either direction. */
  isConnected(id: MemberId): boolean
  readonly log: Log
}

/** A change that was not made, and why. */
class NotNow extends Error {}

/** Changes nothing where the running members are not a majority. */
export async function giveSeat(parts: SeatParts, wish: SeatWish): Promise<SeatAnswer> {
  try {
    await caughtUp(parts)
    return { kind: await grant(parts, wish) }
  } catch (error) {
    if (!(error instanceof NotNow)) throw error
    return { kind: 'notNow', reason: error.message }
  }
}

async function grant(parts: SeatParts, wish: SeatWish): Promise<'done' | 'removed'> {
  const { kind, memberId: id, disk } = wish
  const { members } = parts.replica.store
  const { founding, disks } = parts.replica.members.roster.data
  if (founding !== wish.founding) throw new NotNow('this member belongs to another founding')
  if (members.isRemoved(id)) {
    // The log says for which disk an id was removed. If it was for none, an operator did not want the member any more.
    const successor = successorId(id, disk)
    const isReplaced = disks[successor] === disk && !members.isRemoved(successor)
    return isReplaced || members.list().some(({ peerURLs }) => sameUrls(peerURLs, wish.peerUrls)) ? 'done' : 'removed'
  }
  const peerUrls = members.get(id)?.peerURLs
  if (disks[id] === disk) {
    if (peerUrls === undefined) await change(parts, { kind: 'add', id, peerUrls: wish.peerUrls })
    return 'done'
  }
  if (peerUrls === undefined) throw new NotNow(`no member ${id} is known`)
  if (kind === 'claim') {
    await change(parts, { kind: 'claim', id, disk })
    return 'done'
  }
  if (kind === 'retry' && members.get(id)?.clientURLs.length !== 0) return 'done'
  if (parts.isConnected(id)) throw new NotNow(`member ${id} runs at ${peerUrls.join(', ')}, and is healthy`)
  if (kind === 'confirm') return 'done'
  parts.log.warn({ member: id, peerUrls }, 'a member lost its data and asks to rejoin: its old id is removed')
  await change(parts, { kind: 'remove', id, forDisk: disk })
  await change(parts, { kind: 'add', id: successorId(id, disk), peerUrls })
  return 'done'
}

/** Resolves when this member has applied all that was committed before. Rejects with NotNow. */
function caughtUp({ replica }: SeatParts): Promise<void> {
  return new Promise((done, failed) => {
    replica.quorumRead((refused) => {
      if (refused === undefined) done()
      else failed(new NotNow(`the running members are not a majority, or have no leader yet (${refused.condition})`))
    })
  })
}

/** Resolves when this member has applied the change. Rejects with NotNow. */
function change({ replica }: SeatParts, request: MemberRequest): Promise<void> {
  return new Promise((done, failed) => {
    replica.changeMembers(request, (answer) => {
      if (answer.ok) done()
      else {
        const reason = 'refusal' in answer ? answer.refusal : answer.condition
        failed(new NotNow(`the change "${request.kind}" of member ${request.id} was not made (${reason})`))
      }
    })
  })
}
