/** The state that all routes of one server share. Every plugin gets it as its options. */

import type { Log } from '../../platform/logger.ts'
import type { RequestMeter } from '../../platform/metrics.ts'
import type { Audit } from '../access/audit.ts'
import type { Guard } from '../access/guard.ts'
import type { ClientTable } from '../clients/client-table.ts'
import type { SharedLimit } from '../clients/shared-limit.ts'
import type { LargeWriteQueue } from '../keys/large-write-queue.ts'
import type { TimeSlicer } from '../keys/time-slicer.ts'
import type { HttpLimits } from '../limits.ts'
import type { MemberPort } from '../ports.ts'

export interface RouteContext {
  readonly member: MemberPort
  /** Authenticates and authorizes requests. */
  readonly guard: Guard
  readonly audit: Audit
  /** Set by `--require-login`. See `requireLoginAccess` in `declarations.ts`. */
  readonly requireLogin: boolean
  /** Set by `--enforce-login`: authentication cannot be disabled through this member. */
  readonly enforceLogin: boolean
  readonly log: Log
  readonly limits: HttpLimits
  readonly meter: RequestMeter
  /** muster's own version. */
  readonly version: string
  /** Schedules the rendering of long responses. */
  readonly slicer: TimeSlicer
  /** Limits the writes and quorum reads in flight. */
  readonly inFlight: SharedLimit
  /** Limits the total size of the request bodies that are being received or queued. */
  readonly bodyBudget: SharedLimit
  readonly clients: ClientTable
  /** Creates a `SharedLimit` for one of the `HttpLimits`. Its refusals are recorded in `clients`. */
  readonly createLimit: (limit: keyof HttpLimits) => SharedLimit
  readonly largeWrites: LargeWriteQueue
  /** Whether the server still serves, but is about to close. */
  readonly isDraining: () => boolean
  /** Aborted when the server closes. */
  readonly closing: AbortSignal
}
