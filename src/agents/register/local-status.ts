/** What an agent reports about each of its instances, to the library's caller, the control socket and the status pages. Types only. */

import type { InstanceStatus } from '../../catalog/record.ts'
import type { RegistrationState } from './ports.ts'

/** The status of an instance as its own agent sees it. It is available even while the store is unreachable. */
export interface LocalInstanceStatus {
  readonly name: string
  readonly id: string
  readonly host: string
  readonly port: number
  readonly status: InstanceStatus
  /** The time of the last status change, in RFC 3339 format. */
  readonly since: string
  readonly tags: readonly string[]
  /** The reason from the last check, or the reason of a drain in the store. Empty if there is none yet. */
  readonly reason: string
  /** The state of the instance's registration in the store. */
  readonly store: RegistrationState
  /** Seconds since the store was last known to match the registration. Null if it never was. */
  readonly agreedSecondsAgo: number | null
  /** Why the store is unreachable. Empty if it is reachable. */
  readonly error: string
}
