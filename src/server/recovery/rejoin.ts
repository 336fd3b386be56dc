/**
 * Gives a new place in the cluster to a member of a release without rosters, when its data are damaged.
 *
 * Owns: who gets one. Such a member names no disk, so its word counts on whether it has asked before. Each step may have been made
 * before, by this member or another that did not get to answer. Leaves to others: the request (`peer/rejoin.ts`), the same for members
 * of this release (`replica/admission/seats.ts`).
 */
import type { RejoinAnswer, RejoinWish } from '../../peer/rejoin.ts'
import { type MemberId, memberId } from '../../raft/types.ts'
import { caughtUp, change, checkAbsent, NotNow, type SeatParts } from '../../replica/admission/seats.ts'
import type { Clock } from '../../replica/ports.ts'
import { addedMemberId } from '../../replica/start/bootstrap.ts'

export interface ReplacementParts extends SeatParts {
  readonly clock: Clock
}

/** Answers a member that asks for a new place. Changes nothing where the running members are not a majority. */
export async function replace(parts: ReplacementParts, wish: RejoinWish): Promise<RejoinAnswer> {
  const { members } = parts.replica.store
  try {
    await caughtUp(parts)
    if (members.isRemoved(wish.memberId) && !wish.isAgain) {
      return {
        status: 410,
        code: 'MUSTER_PEER_REMOVED',
        message: `member ${wish.memberId} was removed from this cluster`,
      }
    }
    const peerUrls = members.get(wish.memberId)?.peerURLs ?? members.removedUrls(wish.memberId)
    if (peerUrls.length === 0) throw new NotNow(`no member ${wish.memberId} is known`)
    return { place: await placeAt(parts, peerUrls) }
  } catch (error) {
    if (!(error instanceof NotNow)) throw error
    return { status: 503, code: 'MUSTER_PEER_REJOIN_REFUSED', message: error.message }
  }
}

/** The id at `peerUrls` that has never voted; whoever else has the URLs goes. */
async function placeAt(parts: ReplacementParts, peerUrls: readonly string[]): Promise<MemberId> {
  const { members } = parts.replica.store
  for (;;) {
    const holder = members.ownerOf(peerUrls)
    if (holder === undefined) break
    const id = memberId(holder.id)
    if (isUntouched(parts, id)) return id
    checkAbsent(parts, id, holder.peerURLs)
    parts.log.warn({ member: id, peerUrls }, 'a member lost its data and asks to rejoin: its old id is removed')
    await change(parts, { kind: 'remove', id })
  }
  const id = addedMemberId(peerUrls, parts.clock.wallMs())
  await change(parts, { kind: 'add', id, peerUrls })
  return id
}

/** Client URLs are known of whoever has served, and a vote is given to nobody else; founders vote from the beginning. */
function isUntouched({ replica }: ReplacementParts, id: MemberId): boolean {
  const { store, members } = replica
  return store.members.get(id)?.clientURLs.length === 0 && members.membership.learners.includes(id)
}
