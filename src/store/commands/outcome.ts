/**
 * What the store answers to a command: an event, or the exact error.
 *
 * Owns: the two shapes and how to tell them apart. Leaves to others: statuses and bodies (HTTP), which error when
 * (writes, comparisons, removals).
 */

import type { ErrorCode } from '../../api.ts'
import type { Event } from '../events/event.ts'
import type { Node } from '../tree/node.ts'

/** The answer is no. A value, for it is decided when an entry is applied, alike on every member. */
export interface Failure {
  readonly ok: false
  readonly code: ErrorCode
  /** Exactly as on the wire; empty: not shown. */
  readonly cause: string
  /** The store index at that moment. */
  readonly storeIndex: number
  /** Of a transaction: what stood in its way. */
  readonly part?: { readonly list: 'conditions' | 'changes'; readonly position: number }
}

/** The change was made. */
export interface Success {
  readonly ok: true
  /** Of a transaction: the last. */
  readonly event: Event
  /** Of a transaction: one for each change. */
  readonly events?: readonly Event[]
  /** Of a renewal: what stands at each of its paths afterwards, in order. Those with a TTL were renewed. */
  readonly found?: readonly (Node | undefined)[]
  /** Of a renewal: the positions of the renewals that did not pass their fence. Nothing is found at their paths. */
  readonly fenced?: ReadonlySet<number>
}

export type Outcome = Success | Failure

/** Builds an error outcome. */
export function failure(code: ErrorCode, cause: string, storeIndex: number): Failure {
  return { ok: false, code, cause, storeIndex }
}
