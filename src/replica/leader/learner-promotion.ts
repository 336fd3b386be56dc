/**
 * Decides when the leader promotes a learner that has caught up, and when it drops a removed member.
 *
 * Both are membership entries, and the core accepts one at a time, so a rejected one is proposed again at the next tick.
 *
 * A learner has caught up when, within an election timeout, it reaches the commit index from the start of that timeout (thesis, 4.2.1). In
 * an idle cluster a dead learner also meets that test, so it must reply to heartbeats too: a dead voter may cost the majority. It must also
 * have published its client URLs. They show that its ports are open, and distinguish a member that lost its data from one that never ran.
 */
import type { Raft, RaftStatus } from '../../raft/raft.ts'
import type { Index, MemberId, Proposal } from '../../raft/types.ts'
import type { StoredMemberList } from '../../store/tree/members.ts'
import type { MemberChange } from '../membership/member-entry.ts'

export interface PromotionSettings {
  /** The length of one catch-up round: the election timeout, in milliseconds. */
  readonly roundMs: number
  /** How long a removed member still receives the log, so that its clients get the results of their requests. */
  readonly removalGraceMs: number
}

export class LearnerPromotion {
  readonly #settings: PromotionSettings
  #roundCommitIndex: Index = 0
  #roundStartMs = Number.NEGATIVE_INFINITY
  /** When this leader first saw each removed member. */
  readonly #removedSinceMs = new Map<MemberId, number>()

  constructor(settings: PromotionSettings) {
    this.#settings = settings
  }

  /** Called every tick while there are learners. On the leader, proposes a promotion or removal that is due. */
  proposeIfDue(
    raft: Pick<Raft, 'status' | 'propose'>,
    members: StoredMemberList,
    nowMs: number,
    toProposal: (change: MemberChange) => Proposal,
  ): void {
    const status = raft.status()
    if (status.role !== 'leader') {
      this.#removedSinceMs.clear()
      this.#roundStartMs = Number.NEGATIVE_INFINITY
      return
    }
    const change = this.#dueChange(status, members, nowMs)
    if (change !== undefined) raft.propose([toProposal(change)])
  }

  #dueChange(status: RaftStatus, members: StoredMemberList, nowMs: number): MemberChange | undefined {
    const { roundMs, removalGraceMs } = this.#settings
    if (nowMs - this.#roundStartMs > roundMs) {
      this.#roundCommitIndex = status.commitIndex
      this.#roundStartMs = nowMs
    }
    for (const id of this.#removedSinceMs.keys())
      if (!status.membership.learners.includes(id)) this.#removedSinceMs.delete(id)
    for (const id of status.membership.learners) {
      if (members.isRemoved(id)) {
        const sinceMs = this.#removedSinceMs.get(id) ?? nowMs
        this.#removedSinceMs.set(id, sinceMs)
        if (nowMs - sinceMs >= removalGraceMs) return { kind: 'forget', id }
      } else {
        const learner = status.progress.find((follower) => follower.id === id)
        const hasClientUrls = (members.get(id)?.clientURLs.length ?? 0) > 0
        const isCaughtUp =
          hasClientUrls &&
          learner?.repliedToHeartbeat === true &&
          learner.state === 'replicate' &&
          learner.matchIndex >= this.#roundCommitIndex
        if (isCaughtUp && nowMs > this.#roundStartMs) return { kind: 'promote', id }
      }
    }
    return undefined
  }
}
