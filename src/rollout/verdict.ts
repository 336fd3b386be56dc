/**
 * Decides whether the failure of a program is the fault of the version on trial.
 *
 * A failure is only a suspicion at first. It becomes a refusal when the old version works again, when it keeps recurring, or when no outage
 * has shown up in time. Only a participant that was healthy can refuse. Any other abstains: it skips the version for a while.
 */
import type { Diagnosis } from '../platform/public-reason.ts'
import { type ParticipantReport, truncateReason } from './records.ts'

/** How long after a rollback a refusal waits for a sign of an outage. */
const EVIDENCE_MS = 10_000
/** A version whose check keeps failing and passing again is refused at this failure. */
const STRIKES_MAX = 3
/** An unhealthy participant retries the same version with exponential backoff. */
const RETRY_BACKOFF_MS = { min: 15_000, max: 300_000 } as const

export interface Suspicion extends Diagnosis {
  readonly round: number
  readonly version: string
  /** False if the version failed after it had passed its trial. */
  readonly isInTrial: boolean
}

export class Verdict {
  refused: ParticipantReport['refused']
  abstention: { readonly version: string; readonly count: number; readonly untilMs: number } | undefined
  #suspicion: Suspicion | undefined
  #dueMs = Number.POSITIVE_INFINITY
  #strikes = 0
  readonly #onRefusal: (suspicion: Suspicion) => void

  constructor(onRefusal: (suspicion: Suspicion) => void) {
    this.#onRefusal = onRefusal
  }

  get isPending(): boolean {
    return this.#suspicion !== undefined
  }

  suspect(suspicion: Suspicion): void {
    this.#suspicion = suspicion
    this.#dueMs = Number.POSITIVE_INFINITY
    if (++this.#strikes >= STRIKES_MAX) this.convict()
  }

  /** The check passes again. The failure still counts as a strike. */
  dismiss(): void {
    this.#suspicion = undefined
  }

  /** An outage explains all failures so far, or they no longer matter. */
  acquit(): void {
    this.#suspicion = undefined
    this.#strikes = 0
  }

  noteRollback(nowMs: number): void {
    this.#dueMs = nowMs + EVIDENCE_MS
  }

  convictIfDue(nowMs: number): void {
    if (nowMs >= this.#dueMs) this.convict()
  }

  convict(suspicion = this.#suspicion): void {
    if (suspicion === undefined) return
    const { round, version, reason, isInTrial } = suspicion
    this.refused = { round, version, reason: truncateReason(reason), isInTrial }
    this.#suspicion = undefined
    this.#onRefusal(suspicion)
  }

  abstain(version: string, nowMs: number): void {
    const count = this.abstention?.version === version ? this.abstention.count + 1 : 0
    const untilMs = nowMs + Math.min(RETRY_BACKOFF_MS.max, RETRY_BACKOFF_MS.min * 2 ** count)
    this.abstention = { version, count, untilMs }
  }
}
