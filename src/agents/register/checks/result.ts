/** The result of a health probe, which every kind of check returns. */
import type { Diagnosis } from '../../../platform/public-reason.ts'

export interface CheckResult extends Diagnosis {
  readonly status: 'passing' | 'warning' | 'critical'
  /** The name of the check, if it is not the service's own. */
  readonly check?: string
}
