/**
 * The phases and counters of an import or export, and the interface through which it reports progress. The CLI displays them.
 */

export type TransferPhase = 'looking' | 'copying' | 'following' | 'verifying' | 'writing' | 'done'

/** Counters that the transfer updates and the display reads. They only increase, unless noted. */
export interface TransferCounts {
  /** Nodes read from the source. */
  read: number
  /** Nodes found equal at the target. */
  equal: number
  written: number
  removed: number
  /** Requests to raise the target's index that were not rejected. It may be unknown whether they took effect. */
  advanced: number
  /** Nodes that expired during the transfer. */
  expired: number
  /** Events of the source that were applied. */
  events: number
  /** Events that are known but not yet applied. This is a gauge. */
  behind: number
  /** Nodes compared. */
  compared: number
  /** Nodes that differed and are still being rechecked. This is a gauge. */
  left: number
}

export function newCounts(): TransferCounts {
  return {
    read: 0,
    equal: 0,
    written: 0,
    removed: 0,
    advanced: 0,
    expired: 0,
    events: 0,
    behind: 0,
    compared: 0,
    left: 0,
  }
}

/** Receives the progress of a transfer. */
export interface ProgressReporter {
  /** Called when a phase begins. */
  phase(phase: TransferPhase): void
  /** Reports a human-readable message, with a machine-readable `code`. */
  note(code: NoteCode, text: string): void
}

export type NoteCode =
  | 'hidden'
  | 'hidden-bound'
  | 'waiting'
  | 'resync'
  | 'caught-up'
  | 'quiet'
  | 'extras'
  | 'ttl-bound'
  | 'ttl-late'
  | 'refused'
  | 'differs'
