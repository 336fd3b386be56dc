/**
 * Changes of the members as clients ask for them.
 *
 * Owns: ids of new members, and the checks that keep an operator from losing the majority (`--strict-reconfig-check`).
 * They are made by the member that is asked, from what it sees; what must hold is checked when the change is applied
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

/** A connection counts as sound once it has stood for so long, milliseconds. */
const SOUND_MS = 5000

/** Why a change is not made: a sentence that says what to do, and the code that stays the same. */
interface Objection {
  readonly sentence: string
  /** `MUSTER_MEMBERS_UNSETTLED`: the same request is taken once what the sentence says has come true. */
  readonly code: 'MUSTER_MEMBERS_UNSETTLED' | 'MUSTER_LAST_MEMBER' | RequestFailureCode
}

const LAST_MEMBER: Objection = {
  sentence: 'no other member votes, and a cluster needs one that does: add another and start it first',
  code: 'MUSTER_LAST_MEMBER',
}

export interface MemberChangesParts {
  readonly replica: Pick<Replica, 'id' | 'changeMembers' | 'store' | 'members'>
  readonly transport: Pick<PeerTransport, 'status'>
  readonly clock: Clock
  readonly log: Log
  /** `--strict-reconfig-check`. */
  readonly isStrict: boolean
}

export class MemberChanges implements MemberChangesPort {
  readonly #parts: MemberChangesParts

  constructor(parts: MemberChangesParts) {
    this.#parts = parts
  }

  add(peerUrls: readonly string[], done: Parameters<MemberChangesPort['add']>[1], authorize: Authorize): void {
    const objection = this.#objectionToAdding()
    const id = addedMemberId(peerUrls, this.#parts.clock.wallMs())
    if (objection !== undefined) done(this.#refuse('add', objection))
    else {
      this.#ask({ kind: 'add', id, peerUrls }, authorize, (answer) => {
        done(answer.ok ? { ok: true, member: { id, name: '', peerURLs: peerUrls, clientURLs: [] } } : answer)
      })
    }
  }

  update(
    id: string,
    peerUrls: readonly string[],
    done: (answer: MembershipChangeResult) => void,
    authorize: Authorize,
  ): void {
    this.#ask({ kind: 'update', id: memberId(id), peerUrls }, authorize, done)
  }

  remove(id: string, done: (answer: MembershipChangeResult) => void, authorize: Authorize): void {
    const { members } = this.#parts.replica.store
    const isKnown = members.get(id) !== undefined
    const objection = isKnown ? this.#objectionToRemoving(memberId(id)) : undefined
    if (objection !== undefined) done(this.#refuse('remove', objection))
    else this.#ask({ kind: 'remove', id: memberId(id) }, authorize, done)
  }

  /** Authorization needs a majority. It comes after the objections, which explain why there is none. */
  #ask(request: MemberRequest, authorize: Authorize, done: (answer: MembershipChangeResult) => void): void {
    const answered = (answer: MemberChangeResult): void => done(this.#told(request, answer))
    authorize((refusal) => {
      if (refusal === undefined) this.#parts.replica.changeMembers(request, answered)
      else if (refusal === 'denied') done({ ok: false, reason: 'denied' })
      else
        done(
          this.#refuse(
            request.kind,
            objectionOf(refusal.condition === 'MUSTER_OVERLOADED' ? refusal.condition : 'MUSTER_TIMEOUT'),
          ),
        )
    })
  }

  #told(request: MemberRequest, answer: MemberChangeResult): MembershipChangeResult {
    if (answer.ok) return answer
    if ('condition' in answer) return this.#refuse(request.kind, objectionOf(answer.condition))
    if (answer.refusal === 'lastVoter') return this.#refuse(request.kind, LAST_MEMBER)
    if (answer.refusal === 'tooManyLearners') {
      const sentence = `${LEARNERS_MAX} members were added and do not vote yet: start them, or remove them`
      return this.#refuse(request.kind, unsettled(sentence))
    }
    assert(
      answer.refusal !== 'overtaken',
      'one that was overtaken is asked for anew (`replica/membership/member-changes.ts`)',
    )
    return { ok: false, reason: answer.refusal }
  }

  #refuse(change: MemberRequest['kind'], { sentence, code }: Objection): Failed {
    this.#parts.log.warn({ change, reason: sentence, code }, 'a membership change failed')
    return { ok: false, reason: 'failed', why: `${sentence} (${code})` }
  }

  #objectionToAdding(): Objection | undefined {
    if (!this.#parts.isStrict) return undefined
    const members = this.#parts.replica.store.members.list()
    const started = members.filter(this.#votes).length
    const quorum = Math.floor((members.length + 1) / 2) + 1
    // From one member to two there is no other way.
    if (started < quorum && members.length > 1) return this.#waitFor(members)
    return members.every(({ id }) => this.#isSound(id)) ? undefined : this.#waitFor(members)
  }

  #objectionToRemoving(id: MemberId): Objection | undefined {
    const { replica, isStrict } = this.#parts
    if (!isStrict) return undefined
    const others = replica.store.members.list().filter((member) => member.id !== id)
    const started = others.filter(this.#votes).length
    const quorum = Math.floor(others.length / 2) + 1
    if (others.length === 0) return LAST_MEMBER
    if (started < quorum) return this.#waitFor(others)
    // One that is down is no part of the majority that works.
    if (id !== replica.id && this.#connectedSinceMs(id) === undefined) return undefined
    const sound = others.filter((member) => this.#votes(member) && this.#isSound(member.id)).length
    return sound < quorum ? this.#waitFor(others) : undefined
  }

  /** What has to happen first, of all that these members lack. */
  #waitFor(members: readonly MemberJson[]): Objection {
    const lacks = members.flatMap((member) => {
      const lack = this.#lackOf(member)
      return lack === undefined ? [] : [`${shownAs(member)} ${lack}`]
    })
    return unsettled(lacks.join('; '))
  }

  #lackOf(member: MemberJson): string | undefined {
    const sinceMs = this.#connectedSinceMs(member.id)
    if (member.id !== this.#parts.replica.id && sinceMs === undefined) {
      return member.name === ''
        ? 'was added and has not started: start it, or remove it'
        : 'cannot be reached by the member that was asked: start it, or remove it'
    }
    if (!this.#votes(member)) return 'does not vote yet: wait until it has caught up'
    if (this.#isSound(member.id) || sinceMs === undefined) return undefined
    const leftMs = SOUND_MS - (this.#parts.clock.monotonicMs() - sinceMs)
    return `was connected a moment ago: ask again in ${Math.ceil(leftMs / 1000)} s`
  }

  /** A name alone is no vote yet: a member that joins makes it known first (`replica/leader/learner-promotion.ts`). */
  readonly #votes = ({ id, name }: MemberJson): boolean =>
    name !== '' && this.#parts.replica.members.membership.voters.includes(memberId(id))

  #isSound(id: string): boolean {
    const { replica, clock } = this.#parts
    if (id === replica.id) return true
    const sinceMs = this.#connectedSinceMs(id)
    return sinceMs !== undefined && clock.monotonicMs() - sinceMs >= SOUND_MS
  }

  #connectedSinceMs(id: string): number | undefined {
    return this.#parts.transport.status().find((remote) => remote.id === id)?.connectedSinceMs
  }
}

type Failed = Extract<MembershipChangeResult, { readonly reason: 'failed' }>

function unsettled(sentence: string): Objection {
  return { sentence, code: 'MUSTER_MEMBERS_UNSETTLED' }
}

function objectionOf(code: RequestFailureCode): Objection {
  if (code === 'MUSTER_OVERLOADED') return { sentence: 'too many membership changes are queued: retry later', code }
  return {
    sentence: 'whether the change was made is not known: look at the list of members before you ask again',
    code,
  }
}

/** One that has not started has no name yet. */
function shownAs({ id, name, peerURLs }: MemberJson): string {
  return name === '' ? `the member at ${peerURLs.join(', ')} (${id})` : `${name} (${id})`
}
