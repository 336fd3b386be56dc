/**
 * Handles clients' requests to add, update and remove members.
 *
 * It generates the ids of new members, and applies `--strict-reconfig-check`, which keeps an operator from losing the quorum. That check
 * uses only the connections of the member that receives the request. Invariants are enforced when the change is applied
 * (`replica/membership/member-entry.ts`).
 */

import assert from 'node:assert'
import type { MemberJson } from '../../api.ts'
import type { Authorize, MemberChangesPort, MembershipChangeResult } from '../../http/ports.ts'
import type { PeerTransport } from '../../peer/transport.ts'
import type { Log } from '../../platform/logger.ts'
import { type MemberId, memberId } from '../../raft/types.ts'
import type { MemberChangeResult } from '../../replica/membership/member-changes.ts'
import { LEARNERS_MAX, type MemberRequest } from '../../replica/membership/member-entry.ts'
import type { Clock, RequestFailureCode } from '../../replica/ports.ts'
import type { Replica } from '../../replica/replica.ts'
import { addedMemberId } from '../../replica/start/bootstrap.ts'

/** A connection counts as stable once it has been open for this long. */
const STABLE_CONNECTION_MS = 5000

/** The reason for rejecting a change: a message that says what to do, and a stable error code. */
interface ChangeRejection {
  readonly message: string
  /** With `MUSTER_MEMBERS_UNSETTLED`, the same request succeeds once the problem in the message is resolved. */
  readonly code: 'MUSTER_MEMBERS_UNSETTLED' | 'MUSTER_LAST_MEMBER' | RequestFailureCode
}

const LAST_MEMBER_REJECTION: ChangeRejection = {
  message: 'the only voting member cannot be removed: add another member and start it first',
  code: 'MUSTER_LAST_MEMBER',
}

export interface MemberChangeServiceParts {
  readonly replica: Pick<Replica, 'id' | 'changeMembers' | 'store' | 'members'>
  readonly transport: Pick<PeerTransport, 'status'>
  readonly clock: Clock
  readonly log: Log
  /** `--strict-reconfig-check`. */
  readonly isStrict: boolean
}

export class MemberChangeService implements MemberChangesPort {
  readonly #parts: MemberChangeServiceParts

  constructor(parts: MemberChangeServiceParts) {
    this.#parts = parts
  }

  add(peerUrls: readonly string[], done: Parameters<MemberChangesPort['add']>[1], authorize: Authorize): void {
    const rejection = this.#checkAdd()
    const id = addedMemberId(peerUrls, this.#parts.clock.wallMs())
    if (rejection !== undefined) done(this.#reject('add', rejection))
    else {
      this.#propose({ kind: 'add', id, peerUrls }, authorize, (result) => {
        done(result.ok ? { ok: true, member: { id, name: '', peerURLs: peerUrls, clientURLs: [] } } : result)
      })
    }
  }

  update(
    id: string,
    peerUrls: readonly string[],
    done: (result: MembershipChangeResult) => void,
    authorize: Authorize,
  ): void {
    this.#propose({ kind: 'update', id: memberId(id), peerUrls }, authorize, done)
  }

  remove(id: string, done: (result: MembershipChangeResult) => void, authorize: Authorize): void {
    const { members } = this.#parts.replica.store
    const isKnown = members.get(id) !== undefined
    const rejection = isKnown ? this.#checkRemove(memberId(id)) : undefined
    if (rejection !== undefined) done(this.#reject('remove', rejection))
    else this.#propose({ kind: 'remove', id: memberId(id) }, authorize, done)
  }

  /** Authorization needs a quorum. It runs after the strict checks, whose messages explain a missing quorum. */
  #propose(request: MemberRequest, authorize: Authorize, done: (result: MembershipChangeResult) => void): void {
    const onResult = (result: MemberChangeResult): void => done(this.#toApiResult(request, result))
    authorize((refusal) => {
      if (refusal === undefined) this.#parts.replica.changeMembers(request, onResult)
      else if (refusal === 'denied') done({ ok: false, reason: 'denied' })
      else
        done(
          this.#reject(
            request.kind,
            rejectionOf(refusal.condition === 'MUSTER_OVERLOADED' ? refusal.condition : 'MUSTER_TIMEOUT'),
          ),
        )
    })
  }

  #toApiResult(request: MemberRequest, result: MemberChangeResult): MembershipChangeResult {
    if (result.ok) return result
    if ('condition' in result) return this.#reject(request.kind, rejectionOf(result.condition))
    if (result.refusal === 'lastVoter') return this.#reject(request.kind, LAST_MEMBER_REJECTION)
    if (result.refusal === 'tooManyLearners') {
      const message = `${LEARNERS_MAX} members were added and do not vote yet: start them, or remove them`
      return this.#reject(request.kind, retryableRejection(message))
    }
    assert(
      result.refusal !== 'overtaken',
      'MemberChangeQueue must retry an outdated member update instead of returning it',
    )
    return { ok: false, reason: result.refusal }
  }

  #reject(change: MemberRequest['kind'], { message, code }: ChangeRejection): FailedChange {
    this.#parts.log.warn({ change, reason: message, code }, 'a membership change failed')
    return { ok: false, reason: 'failed', why: `${message} (${code})`, code }
  }

  #checkAdd(): ChangeRejection | undefined {
    if (!this.#parts.isStrict) return undefined
    const members = this.#parts.replica.store.members.list()
    const voterCount = members.filter(this.#isVoter).length
    const quorum = Math.floor((members.length + 1) / 2) + 1
    // A cluster of one is exempt, since it could not grow otherwise.
    if (voterCount < quorum && members.length > 1) return this.#notReadyRejection(members)
    return members.every(({ id }) => this.#isStablyConnected(id)) ? undefined : this.#notReadyRejection(members)
  }

  #checkRemove(id: MemberId): ChangeRejection | undefined {
    const { replica, isStrict } = this.#parts
    if (!isStrict) return undefined
    const others = replica.store.members.list().filter((member) => member.id !== id)
    const voterCount = others.filter(this.#isVoter).length
    const quorum = Math.floor(others.length / 2) + 1
    if (others.length === 0) return LAST_MEMBER_REJECTION
    if (voterCount < quorum) return this.#notReadyRejection(others)
    // Removing a member that is down cannot reduce the working majority.
    if (id !== replica.id && this.#connectedSinceMs(id) === undefined) return undefined
    const stableVoters = others.filter((member) => this.#isVoter(member) && this.#isStablyConnected(member.id)).length
    return stableVoters < quorum ? this.#notReadyRejection(others) : undefined
  }

  /** Builds a rejection that lists the problem of each of these members. */
  #notReadyRejection(members: readonly MemberJson[]): ChangeRejection {
    const problems = members.flatMap((member) => {
      const problem = this.#problemOf(member)
      return problem === undefined ? [] : [`${describeMember(member)} ${problem}`]
    })
    return retryableRejection(problems.join('; '))
  }

  #problemOf(member: MemberJson): string | undefined {
    const sinceMs = this.#connectedSinceMs(member.id)
    if (member.id !== this.#parts.replica.id && sinceMs === undefined) {
      return member.name === ''
        ? 'was added and has not started: start it, or remove it'
        : 'cannot be reached by the member that was asked: start it, or remove it'
    }
    if (!this.#isVoter(member)) return 'does not vote yet: wait until it has caught up'
    if (this.#isStablyConnected(member.id) || sinceMs === undefined) return undefined
    const leftMs = STABLE_CONNECTION_MS - (this.#parts.clock.monotonicMs() - sinceMs)
    return `was connected a moment ago: ask again in ${Math.ceil(leftMs / 1000)} s`
  }

  /** A published name does not imply a vote: a joining member publishes it before it is promoted (`replica/leader/learner-promotion.ts`). */
  readonly #isVoter = ({ id, name }: MemberJson): boolean =>
    name !== '' && this.#parts.replica.members.membership.voters.includes(memberId(id))

  #isStablyConnected(id: string): boolean {
    const { replica, clock } = this.#parts
    if (id === replica.id) return true
    const sinceMs = this.#connectedSinceMs(id)
    return sinceMs !== undefined && clock.monotonicMs() - sinceMs >= STABLE_CONNECTION_MS
  }

  #connectedSinceMs(id: string): number | undefined {
    return this.#parts.transport.status().find((remote) => remote.id === id)?.connectedSinceMs
  }
}

type FailedChange = Extract<MembershipChangeResult, { readonly reason: 'failed' }>

function retryableRejection(message: string): ChangeRejection {
  return { message, code: 'MUSTER_MEMBERS_UNSETTLED' }
}

function rejectionOf(code: RequestFailureCode): ChangeRejection {
  if (code === 'MUSTER_OVERLOADED') return { message: 'too many membership changes are queued: retry later', code }
  return {
    message: 'whether the change was made is not known: look at the list of members before you ask again',
    code,
  }
}

/** A member that has not started has no name yet. */
function describeMember({ id, name, peerURLs }: MemberJson): string {
  return name === '' ? `the member at ${peerURLs.join(', ')} (${id})` : `${name} (${id})`
}
