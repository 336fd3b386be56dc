/**
 * Leader only: proposes an expiry entry when a key falls due.
 *
 * Owns: when to propose. What falls due is decided when the entry is applied, by its stamp; an expiry of an earlier term
 * changes nothing. One is under way at a time, so a burst of due keys costs one entry and a cluster without TTLs none.
 */

import type { Term } from '../../raft/types.ts'
import type { ExpireCommand } from '../../store/commands/command.ts'
import type { StateMachine } from '../../store/state-machine.ts'

/** Only entries save the clock. So a restart of all members gives TTLs back what has passed since the last one, which is at most this. */
const UNSAVED_MS_MAX = 5_000

/** When an expiry is due: at the next deadline, or earlier in a quiet cluster, for the sake of its stamp. Undefined: no key has a TTL. */
export function nextExpiryMs(store: Pick<StateMachine, 'nextDeadlineMs' | 'clockMs'>): number | undefined {
  const untilMs = store.clockMs + UNSAVED_MS_MAX
  const deadlineMs = store.nextDeadlineMs(untilMs)
  return deadlineMs === undefined ? undefined : Math.min(deadlineMs, untilMs)
}

export class Expirer {
  /** Number of the proposal under way; 0 for none. */
  #seq = 0
  #term: Term = 0

  /**
   * Looks whether something is due.
   *
   * @param nextDeadlineMs see `nextExpiryMs`, on the replicated clock; undefined for none, or none known yet.
   * @param clockMs the leader's replicated clock now.
   * @returns the command to propose, or undefined.
   */
  due(nextDeadlineMs: number | undefined, clockMs: number, term: Term): ExpireCommand | undefined {
    if (nextDeadlineMs === undefined || nextDeadlineMs > Math.floor(clockMs)) return undefined
    if (this.#seq !== 0 && this.#term === term) return undefined
    return { kind: 'expire', term }
  }

  /** The command was proposed as number `seq`. */
  proposed(seq: number, term: Term): void {
    this.#seq = seq
    this.#term = term
  }

  /** An entry of this member with number `seq` was applied. */
  applied(seq: number): void {
    if (seq === this.#seq) this.#seq = 0
  }
}
