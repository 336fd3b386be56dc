/** The result of a health probe, which every kind of check returns. */
import type { Diagnosis } from '../../../platform/public-reason.ts'

export interface CheckResult extends Diagnosis {
  readonly status: 'passing' | 'warning' | 'critical'
  /** The name of the check, if it is not the service's own. */
  readonly check?: string
}

/** The log message for a failed check. A program fails its first checks while it starts, and that must not read as a fault. */
export function failedCheckMessage(isStarting: boolean): string {
  return isStarting ? 'waiting for the health check to pass' : 'the health check fails'
}
