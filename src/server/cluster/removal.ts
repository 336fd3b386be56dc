/**
 * Shuts down a member that was removed from its cluster.
 *
 * The client listeners close at once. Pending requests still complete, because the cluster keeps sending the log for a moment
 * (`removalGraceMs`). The member's vote may be needed until the others know that the removal is committed, so it keeps running until a `forget`
 * entry confirms that. It learns this from its log, or from a peer that rejects its connection.
 */
import type { Log } from '../../platform/logger.ts'
import type { MemberId } from '../../raft/types.ts'
import { memberRemovedRejection } from '../../replica/admission/rejections.ts'
import type { Replica } from '../../replica/replica.ts'
import { MemberError } from '../errors.ts'

const POLL_INTERVAL_MS = 50
/** How often the member logs why it has not exited yet. */
const LOG_INTERVAL_MS = 5000

export interface RemovalParts {
  readonly replica: Pick<Replica, 'id' | 'members'>
  readonly log: Log
  /**
   * Whether the member serves clients. If so, the operator removed it and expects it to exit. If not, it was just started although it was
   * removed earlier.
   */
  isServing(): boolean
  /** Closes the client connections. Resolves when they are closed. */
  closeClients(): Promise<void>
  /**
   * Called when the member may stop: without an error (status 0) after an expected removal, or with the error that explains why it cannot
   * run.
   */
  exit(error: MemberError | undefined): void
}

export class Removal {
  readonly #parts: RemovalParts
  #pollTimer: NodeJS.Timeout | undefined
  #hasBegun = false
  /** A peer has rejected this member as removed. */
  #isRejectedByPeer = false
  #msSinceLastLog = 0

  constructor(parts: RemovalParts) {
    this.#parts = parts
  }

  /** Called when this member has applied its own removal, in this run or an earlier one. */
  onRemoved(): void {
    this.#begin(undefined)
  }

  /** Called when the peer `by` rejects this member as removed, which shows that its vote is no longer needed. */
  onRejectedByPeer(by: MemberId): void {
    this.#isRejectedByPeer = true
    this.#begin(by)
  }

  /** Called when the process stops for another reason. */
  cancel(): void {
    this.#hasBegun = true
    clearInterval(this.#pollTimer)
  }

  #begin(reportedBy: MemberId | undefined): void {
    if (this.#hasBegun) return
    this.#hasBegun = true
    const { replica, log, isServing, closeClients, exit } = this.#parts
    const { message } = memberRemovedRejection(reportedBy)
    const wasServing = isServing()
    if (wasServing) log.warn({ member: replica.id }, `${message}. It answers what it was asked, and stops`)
    const closing = closeClients()
    this.#pollTimer = setInterval(() => {
      if (!this.#mayExit()) return
      clearInterval(this.#pollTimer)
      const error = wasServing ? undefined : new MemberError('MUSTER_MEMBER_REMOVED', message)
      const end = (): void => exit(error)
      void closing.then(end, end)
    }, POLL_INTERVAL_MS)
  }

  #mayExit(): boolean {
    const { replica, log } = this.#parts
    if (this.#isRejectedByPeer || !replica.members.receivesLog(replica.id)) return true
    this.#msSinceLastLog += POLL_INTERVAL_MS
    if (this.#msSinceLastLog < LOG_INTERVAL_MS) return false
    this.#msSinceLastLog = 0
    log.warn(
      { member: replica.id },
      'this member was removed, and does not exit yet: it waits until the others can do without its vote. A signal stops it',
    )
    return false
  }
}
