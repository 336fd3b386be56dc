/**
 * Decides when the leader proposes an expiry entry.
 *
 * The entry's timestamp determines which keys expire when it is applied, and an expiry from an earlier term changes nothing. Only one is in
 * flight at a time, so a burst of expiring keys costs one entry, and a cluster without TTLs none.
 */

import type { Term } from '../../raft/types.ts'
import type { ExpireCommand } from '../../store/commands/command.ts'
import type { StateMachine } from '../../store/state-machine.ts'

/**
 * Only entries persist the replicated clock, by which keys expire. A restart of all members extends TTLs by the time since the last entry,
 * which this interval bounds.
 */
const CLOCK_SAVE_INTERVAL_MS = 5_000

/** When to propose an expiry: at the next deadline, or earlier in an idle cluster to persist the clock. Undefined if no key has a TTL. */
export function nextExpiryMs(store: Pick<StateMachine, 'nextDeadlineMs' | 'clockMs'>): number | undefined {
  const untilMs = store.clockMs + CLOCK_SAVE_INTERVAL_MS
  const deadlineMs = store.nextDeadlineMs(untilMs)
  return deadlineMs === undefined ? undefined : Math.min(deadlineMs, untilMs)
}

export class Expirer {
  /** The sequence number of the proposal in flight; 0 if there is none. */
  #seq = 0
  #term: Term = 0

  /**
   * Checks whether an expiry is due.
   *
   * @param nextDeadlineMs See `nextExpiryMs`. Undefined if there is no deadline, or none is known yet.
   * @param clockMs The leader's current replicated clock.
   * @returns The command to propose, or undefined.
   */
  dueCommand(nextDeadlineMs: number | undefined, clockMs: number, term: Term): ExpireCommand | undefined {
    if (nextDeadlineMs === undefined || nextDeadlineMs > Math.floor(clockMs)) return undefined
    if (this.#seq !== 0 && this.#term === term) return undefined
    return { kind: 'expire', term }
  }

  /** The command was proposed as number `seq`. */
  markProposed(seq: number, term: Term): void {
    this.#seq = seq
    this.#term = term
  }

  /** An entry of this member with number `seq` was applied. */
  onApplied(seq: number): void {
    if (seq === this.#seq) this.#seq = 0
  }
}
