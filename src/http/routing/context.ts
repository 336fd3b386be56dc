/** What the routes of one server share. Every plugin gets it as its options. */

import type { Log } from '../../platform/logger.ts'
import type { RequestMeter } from '../../platform/metrics.ts'
import type { Audit } from '../access/audit.ts'
import type { Guard } from '../access/guard.ts'
import type { ClientTable } from '../clients/client-table.ts'
import type { SharedLimit } from '../clients/shared-limit.ts'
import type { LargeWork } from '../keys/large-work.ts'
import type { Slices } from '../keys/slices.ts'
import type { HttpLimits } from '../limits.ts'
import type { MemberPort } from '../ports.ts'

export interface RouteContext {
  readonly member: MemberPort
  readonly guard: Guard
  readonly audit: Audit
  /** See `lockedTo` in `declarations.ts`. */
  readonly requireLogin: boolean
  readonly enforceLogin: boolean
  readonly log: Log
  readonly limits: HttpLimits
  readonly meter: RequestMeter
  /** muster's own version. */
  readonly version: string
  /** Where long answers are rendered. */
  readonly slices: Slices
  /** For writes and quorum reads that wait for their answer. */
  readonly inFlight: SharedLimit
  readonly budget: SharedLimit
  readonly clients: ClientTable
  /** Makes a limit of that size, whose refusals are counted. */
  readonly share: (limit: keyof HttpLimits) => SharedLimit
  readonly large: LargeWork
  /** Aborted when the server closes. */
  readonly closing: AbortSignal
}
