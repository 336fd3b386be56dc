/** The interfaces through which a rollout participant uses the agent that it runs in. */

import type { ClusterClient } from '../../client/cluster-client.ts'
import type { ProgramVitals } from '../../lifecycle/types.ts'
import type { Log } from '../../platform/logger.ts'
import type { Diagnosis, PublicReason } from '../../platform/public-reason.ts'
import type { ParticipantReport } from '../../rollout/records.ts'
import type { VersionSettings } from '../../rollout/settings.ts'
import type { FeedSource } from '../feeds/feed.ts'

/** The configuration that is currently in the store. */
export interface NewestVersion {
  readonly settings: VersionSettings
  readonly index: number
}

export interface ManagedProgram {
  /** Returns undefined if the configuration cannot be read at the moment. */
  newest(): NewestVersion | undefined
  /** Like `newest`, but debounced: it ignores a burst of changes that may not have ended yet. */
  debounced(): NewestVersion | undefined
  /** Writes, checks and reloads the files, or restarts the program. Starts a command that has exited. Never rejects: see `problem`. */
  applySettings(settings: VersionSettings, isOnTrial?: boolean): Promise<void>
  /** Why the settings in use have not reached the program. */
  problem(): Diagnosis | undefined
  /** Resolves when the program has been up and healthy for `forMs`, has failed, or the signal aborts. @returns the reason of a failure. */
  runTrial(forMs: number, signal: AbortSignal): Promise<PublicReason | undefined>
  /** A command that has exited stays down until `applySettings`. */
  vitals(): ProgramVitals
  hasStarted(): boolean
  /** The program is running, or is not started by this agent. */
  mayBeRunning(): boolean
  /** No check would detect a bad version. */
  isUnchecked(): boolean
  /** Sets whether the settings in use may be written to the cache. */
  setTrusted(isTrusted: boolean): void
}

export interface ParticipantOptions {
  readonly client: ClusterClient
  /** Follows the keys of the group. Default: the client. */
  readonly streams?: Pick<FeedSource, 'followTogether'>
  /** Returns the `traffic` field of the participant's report: whether it serves requests, and how many participants must keep serving. */
  readonly traffic?: () => ParticipantReport['traffic']
  readonly group: string
  readonly name: string
  /** `paths` are the followed paths, and `live` lists the parts of them that bypass rollouts. Both are sorted. */
  readonly paths: readonly string[]
  readonly live: readonly string[]
  /** The settle time: how long the program must stay healthy before a change counts as good. */
  readonly settleMs: number
  /** The fraction of participants that is updated at once (`--share`), from 0 to 1. */
  readonly batchFraction: number
  /** A participant counts as gone if it has not renewed its report for this long. */
  readonly ttlSeconds: number
  readonly program: ManagedProgram
  readonly log: Log
}
