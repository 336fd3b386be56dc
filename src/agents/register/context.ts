/** The store, settings and concurrency limits that all instances of one agent share. Types only. */

import type { RegistrationSettings } from '../../catalog/settings.ts'
import type { AgentLog } from '../log.ts'
import type { DrainWatch } from './drain-watch.ts'
import type { SharedHeartbeat } from './heartbeat.ts'
import type { OutageLog } from './outage-log.ts'
import type { KeyStore } from './ports.ts'
import type { Semaphore } from './semaphore.ts'

/** The state shared by the publishers of all instances of one agent. */
export interface AgentContext {
  readonly store: KeyStore
  readonly settings: RegistrationSettings
  /** Limits concurrent requests to the store. */
  readonly storeSemaphore: Semaphore
  readonly heartbeat: SharedHeartbeat
  readonly outageLog: OutageLog
  /** Limits concurrent health checks. */
  readonly checkSemaphore: Semaphore
  readonly log: AgentLog
  /** Called when an instance has a new status, before the store has it. */
  readonly onStatus?: () => void
  /** If omitted, a drain in the store is read once at startup and not watched. */
  readonly drains?: DrainWatch | undefined
  /** Do not register an instance until its first health check has finished. */
  readonly waitsForFirstCheck?: boolean
  /** An instance that a previous agent left registered as healthy stays healthy until a check fails. */
  readonly inheritsHealth?: boolean
}

export type RegistrationContext = Pick<
  AgentContext,
  'store' | 'settings' | 'storeSemaphore' | 'heartbeat' | 'outageLog' | 'log'
>
