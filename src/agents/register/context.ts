/** The store, the settings and the bounds that all instances of one agent use. Types only. */

import type { RegistrationSettings } from '../../catalog/settings.ts'
import type { AgentLog } from '../log.ts'
import type { DrainWatch } from './drain-watch.ts'
import type { Heartbeat } from './heartbeat.ts'
import type { OutageLog } from './outage-log.ts'
import type { KeyStore } from './ports.ts'
import type { Semaphore } from './semaphore.ts'

/** What announcements of one agent share. */
export interface AgentContext {
  readonly store: KeyStore
  readonly settings: RegistrationSettings
  /** Requests to the store at a time. */
  readonly storeGate: Semaphore
  readonly heartbeat: Heartbeat
  readonly outages: OutageLog
  /** Checks at a time. */
  readonly checkGate: Semaphore
  readonly log: AgentLog
  /** Called when an instance has a new status, before the store has it. */
  readonly onStatus?: () => void
  /** Missing: a drain in the store is read at the start, and not followed. */
  readonly drains?: DrainWatch | undefined
  /** Nothing is registered before its check has looked once. */
  readonly looksFirst?: boolean
  /** What an earlier agent left as well stays so until a check says otherwise. */
  readonly takesOver?: boolean
}
