/**
 * Handles join requests on a running member, by binding a member id to the requester's data directory. In a request, `disk` is the id of
 * that directory, and `founding` the cluster incarnation: the random id that was chosen at bootstrap.
 *
 * Every change goes through the log, so all members agree on the one data directory of an id. An id whose data are lost is never reused,
 * because its votes and acknowledgements are lost too. It is removed, and a new id is added with the same peer URLs. Every step is
 * idempotent. `learner-promotion.ts` decides when the new id becomes a voter.
 *
 * `--strict-reconfig-check` does not apply: the old id counts toward majorities although it is down, and the new id counts only once it
 * runs.
 */
import type { Log } from '../../platform/logger.ts'
import type { MemberId } from '../../raft/types.ts'
import type { MemberRequest } from '../membership/member-entry.ts'
import type { Replica } from '../replica.ts'
import { successorId } from '../start/bootstrap.ts'
import { type JoinRequest, type JoinResponse, sameUrls } from './types.ts'

export interface JoinHandlerParts {
  readonly replica: Pick<Replica, 'quorumRead' | 'changeMembers' | 'store' | 'members'>
  /** Whether a stream between `id` and this member is open, in either direction. */
  isConnected(id: MemberId): boolean
  readonly log: Log
}

/** The request cannot be granted now. The message gives the reason. */
class RetryLaterError extends Error {}

/** Changes nothing unless a majority of the members is running. */
export async function handleJoinRequest(parts: JoinHandlerParts, request: JoinRequest): Promise<JoinResponse> {
  try {
    await waitUntilCaughtUp(parts)
    return { kind: await grant(parts, request) }
  } catch (error) {
    if (!(error instanceof RetryLaterError)) throw error
    return { kind: 'retryLater', reason: error.message }
  }
}

async function grant(parts: JoinHandlerParts, request: JoinRequest): Promise<'done' | 'removed'> {
  const { kind, memberId: id, disk } = request
  const { members } = parts.replica.store
  const { founding: incarnation, disks } = parts.replica.members.bindings.data
  if (incarnation !== request.founding) throw new RetryLaterError('this member belongs to another founding')
  if (members.isRemoved(id)) {
    // The log records which data directory replaces a removed id. If there is none, an operator removed the member.
    const successor = successorId(id, disk)
    const isReplaced = disks[successor] === disk && !members.isRemoved(successor)
    return isReplaced || members.list().some(({ peerURLs }) => sameUrls(peerURLs, request.peerUrls))
      ? 'done'
      : 'removed'
  }
  const peerUrls = members.get(id)?.peerURLs
  if (disks[id] === disk) {
    if (peerUrls === undefined) await changeMembers(parts, { kind: 'add', id, peerUrls: request.peerUrls })
    return 'done'
  }
  if (peerUrls === undefined) throw new RetryLaterError(`no member ${id} is known`)
  if (kind === 'claim') {
    await changeMembers(parts, { kind: 'claim', id, disk })
    return 'done'
  }
  if (kind === 'retry' && members.get(id)?.clientURLs.length !== 0) return 'done'
  if (parts.isConnected(id)) throw new RetryLaterError(`member ${id} runs at ${peerUrls.join(', ')}, and is healthy`)
  if (kind === 'confirm') return 'done'
  parts.log.warn({ member: id, peerUrls }, 'a member lost its data and asks to rejoin: its old id is removed')
  await changeMembers(parts, { kind: 'remove', id, forDisk: disk })
  await changeMembers(parts, { kind: 'add', id: successorId(id, disk), peerUrls })
  return 'done'
}

/** Resolves when this member has applied everything committed before the call. Rejects with RetryLaterError. */
function waitUntilCaughtUp({ replica }: JoinHandlerParts): Promise<void> {
  return new Promise((resolve, reject) => {
    replica.quorumRead((failure) => {
      if (failure === undefined) resolve()
      else
        reject(
          new RetryLaterError(`the running members are not a majority, or have no leader yet (${failure.condition})`),
        )
    })
  })
}

/** Resolves when this member has applied the change. Rejects with RetryLaterError. */
function changeMembers({ replica }: JoinHandlerParts, request: MemberRequest): Promise<void> {
  return new Promise((resolve, reject) => {
    replica.changeMembers(request, (result) => {
      if (result.ok) resolve()
      else {
        const reason = 'refusal' in result ? result.refusal : result.condition
        reject(new RetryLaterError(`the change "${request.kind}" of member ${request.id} was not made (${reason})`))
      }
    })
  })
}
