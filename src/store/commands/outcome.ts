/**
 * The result of applying a command: an event, or an exact v2 error. The HTTP layer maps it to a status and a body.
 */

import type { ErrorCode } from '../../api.ts'
import type { Event } from '../events/event.ts'
import type { Node } from '../tree/node.ts'

/** A rejected command. It is a value instead of an exception, because every member computes it identically when it applies the entry. */
export interface CommandFailure {
  readonly ok: false
  readonly code: ErrorCode
  /** The `cause` field, exactly as it is sent. It is omitted if empty. */
  readonly cause: string
  /** The store index at that moment. */
  readonly storeIndex: number
  /** For a transaction, the condition or change that failed. */
  readonly part?: { readonly list: 'conditions' | 'changes'; readonly position: number }
}

/** The change was made. */
export interface Success {
  readonly ok: true
  /** For a transaction, its last event. */
  readonly event: Event
  /** For a transaction, one event for each change. */
  readonly events?: readonly Event[]
  /** For a `renew` command, the node at each of its paths afterwards, in order. Those with a TTL were renewed. */
  readonly renewedNodes?: readonly (Node | undefined)[]
  /**
   * For a `renew` command, the positions of the renewals whose authorization had changed (`fence.ts`). `renewedNodes` has undefined for
   * their paths.
   */
  readonly rejectedRenewals?: ReadonlySet<number>
}

export type Outcome = Success | CommandFailure

/** Builds an error outcome. */
export function failure(code: ErrorCode, cause: string, storeIndex: number): CommandFailure {
  return { ok: false, code, cause, storeIndex }
}
