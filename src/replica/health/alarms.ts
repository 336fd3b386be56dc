/**
 * What is wrong with this member, for as long as it is.
 *
 * Owns: one alarm of each code, and that each new one is a line in the log. `/health` fails while there is one that is no mere
 * warning. Leaves to others: finding out, and what an operator should do (`docs/errors.md`).
 */
import type { Log } from '../../platform/logger.ts'

/** Codes are stable; the wording is not. */
export type AlarmCode =
  /** Something on this member's disk is not what was written there. */
  | 'MUSTER_DATA_DAMAGED'
  /** The data directory is gone, and cannot be made again. */
  | 'MUSTER_DATA_GONE'
  /** This member and another one hold different data at the same index. */
  | 'MUSTER_DATA_DIFFERS'
  /** This member and another one contradict each other about what is committed. */
  | 'MUSTER_LOGS_DIFFER'

/** The member is healthy, and will stay so if somebody acts on the warning. */
export type WarningCode =
  /** There is little room left for this member's data. */
  | 'MUSTER_LOW_SPACE'
  /** The store comes close to what this member's memory can hold. */
  | 'MUSTER_LOW_MEMORY'
  /** The catalog, DNS or another view of the keys leaves something out. */
  | 'MUSTER_VIEW_INCOMPLETE'
  /** Too few members have room, or one has no memory left: what would grow the store is refused. */
  | 'MUSTER_NO_SPACE'
  /** The wall clock of this member is not that of the others. */
  | 'MUSTER_CLOCK_DIFFERS'
  /** A member is refused because it is of another founding, or one of the two disks is not the one that voted. */
  | 'MUSTER_FOREIGN_DATA'
  /** For some seconds this member could not confirm that its data is current. */
  | 'MUSTER_STALE'
  /** Most instances of a service have stopped renewing. */
  | 'MUSTER_MASS_EXPIRY'
  /** A certificate of this member expires soon, or has expired. */
  | 'MUSTER_CERTIFICATE_EXPIRES'
  /** Others would refuse the certificate in this member's files. */
  | 'MUSTER_CERTIFICATE_UNUSABLE'
  /** The member's folder describes another cluster than its data do. */
  | 'MUSTER_FOLDER_MISMATCH'
  /** Its folder demands logins, and guests have all keys. */
  | 'MUSTER_OPEN_TO_GUESTS'

export interface Alarm {
  readonly code: AlarmCode | WarningCode
  /** Missing: its data are in doubt, and `/health` fails. */
  readonly isWarning?: true
  /** One sentence for the operator: what was found, and what to do. */
  readonly text: string
}

export class Alarms {
  readonly #log: Log
  readonly #raised = new Map<AlarmCode | WarningCode, Alarm>()

  constructor(log: Log) {
    this.#log = log
  }

  /** Keeps the latest text of each code. The log hears of every text once. */
  raise(code: AlarmCode, text: string): void {
    if (this.#keep({ code, text })) this.#log.error({ code }, text)
  }

  /** The same for what a member lives with. */
  warn(code: WarningCode, text: string): void {
    if (this.#keep({ code, text, isWarning: true })) this.#log.warn({ code }, text)
  }

  warnOrClear(code: WarningCode, text: string | undefined): void {
    if (text === undefined) this.clear(code)
    else this.warn(code, text)
  }

  /** What was found is mended. */
  clear(code: AlarmCode | WarningCode): void {
    if (this.#raised.delete(code)) this.#log.info({ code }, 'this alarm is over')
  }

  list(): readonly Alarm[] {
    return [...this.#raised.values()]
  }

  /** Returns whether it is news. */
  #keep(alarm: Alarm): boolean {
    if (this.#raised.get(alarm.code)?.text === alarm.text) return false
    this.#raised.set(alarm.code, alarm)
    return true
  }
}
