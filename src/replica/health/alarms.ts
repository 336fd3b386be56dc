/**
 * The active alarms and warnings of this member, at most one per code. Each new one is logged.
 *
 * `/health` fails while there is an alarm that is not just a warning. `docs/errors.md` describes what an operator should do.
 */
import type { Log } from '../../platform/logger.ts'

/** Codes are stable; the wording is not. */
export type AlarmCode =
  /** Data on this member's disk differ from what was written. */
  | 'MUSTER_DATA_DAMAGED'
  /** The data directory is gone, and cannot be recreated. */
  | 'MUSTER_DATA_GONE'
  /** This member and another one hold different data at the same index. */
  | 'MUSTER_DATA_DIFFERS'
  /** This member and another one disagree about which entries are committed. */
  | 'MUSTER_LOGS_DIFFER'

/** The member is healthy, and will stay so if an operator acts on the warning. */
export type WarningCode =
  /** There is little disk space left for this member's data. */
  | 'MUSTER_LOW_SPACE'
  /** The store comes close to what this member's memory can hold. */
  | 'MUSTER_LOW_MEMORY'
  /** The service catalog, DNS or another view that is derived from the keys omits some of them. */
  | 'MUSTER_VIEW_INCOMPLETE'
  /** Too few members have disk space, or one has no memory left. Writes that would grow the store are rejected. */
  | 'MUSTER_NO_SPACE'
  /** This member's wall clock differs from those of the others. */
  | 'MUSTER_CLOCK_DIFFERS'
  /**
   * A peer is rejected because its data come from a separate bootstrap of the cluster, or because its or our data directory is not the one
   * bound to that member id.
   */
  | 'MUSTER_FOREIGN_DATA'
  /** For some seconds this member could not confirm that its data is current. */
  | 'MUSTER_STALE'
  /** Most instances of a service have stopped renewing. */
  | 'MUSTER_MASS_EXPIRY'
  /** A certificate of this member expires soon, or has expired. */
  | 'MUSTER_CERTIFICATE_EXPIRES'
  /** Other members or clients would reject the certificate in this member's files. */
  | 'MUSTER_CERTIFICATE_UNUSABLE'
  /** The member's folder (the configuration that `muster init` wrote) describes a different cluster than its data. */
  | 'MUSTER_FOLDER_MISMATCH'
  /** The files in the member's folder are older than those in use, or otherwise unfit. */
  | 'MUSTER_FOLDER_REFUSED'
  /** The member's folder requires logins, but unauthenticated clients have access to all keys. */
  | 'MUSTER_OPEN_TO_GUESTS'

export interface MemberAlarm {
  readonly code: AlarmCode | WarningCode
  /** If absent, the member's data are in doubt, and `/health` fails. */
  readonly isWarning?: true
  /** One sentence for the operator: what was found, and what to do. */
  readonly text: string
}

export class Alarms {
  readonly #log: Log
  readonly #raised = new Map<AlarmCode | WarningCode, MemberAlarm>()

  constructor(log: Log) {
    this.#log = log
  }

  /** Raises an alarm, replacing the one with the same code. The text is logged if it has changed. */
  raise(code: AlarmCode, text: string): void {
    if (this.#store({ code, text })) this.#log.error({ code }, text)
  }

  /** Like `raise`, but for a warning, which does not make the member unhealthy. */
  warn(code: WarningCode, text: string): void {
    if (this.#store({ code, text, isWarning: true })) this.#log.warn({ code }, text)
  }

  warnOrClear(code: WarningCode, text: string | undefined): void {
    if (text === undefined) this.clear(code)
    else this.warn(code, text)
  }

  /** Clears an alarm or warning whose cause is resolved. */
  clear(code: AlarmCode | WarningCode): void {
    if (this.#raised.delete(code)) this.#log.info({ code }, 'this alarm is over')
  }

  list(): readonly MemberAlarm[] {
    return [...this.#raised.values()]
  }

  /** Returns whether the alarm is new, or its text has changed. */
  #store(alarm: MemberAlarm): boolean {
    if (this.#raised.get(alarm.code)?.text === alarm.text) return false
    this.#raised.set(alarm.code, alarm)
    return true
  }
}
