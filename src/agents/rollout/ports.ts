/** What a copy needs of the agent that it is a part of. */

import type { ClusterClient } from '../../client/cluster-client.ts'
import type { ProgramVitals } from '../../lifecycle/types.ts'
import type { Log } from '../../platform/logger.ts'
import type { Diagnosis, PublicReason } from '../../platform/public-reason.ts'
import type { ParticipantReport } from '../../rollout/records.ts'
import type { VersionSettings } from '../../rollout/settings.ts'
import type { FeedSource } from '../render/feed.ts'

/** The configuration as the store has it now. */
export interface Newest {
  readonly settings: VersionSettings
  readonly index: number
}

export interface Program {
  /** Undefined: it cannot be read at the moment. */
  newest(): Newest | undefined
  /** The same, without the changes that may not be the last of their burst. */
  settled(): Newest | undefined
  /** Writes, checks and reloads, or restarts. Starts a command that has ended. Never rejects: see `problem`. */
  use(settings: VersionSettings, isOnTrial?: boolean): Promise<void>
  /** Why the settings in use have not reached the program. */
  problem(): Diagnosis | undefined
  /** Resolves when it has been up and healthy for so long, or the signal aborts. @returns why it has not. */
  judge(forMs: number, signal: AbortSignal): Promise<PublicReason | undefined>
  /** A command that has exited waits for `use`. */
  vitals(): ProgramVitals
  hasStarted(): boolean
  /** It runs, or something else runs it. */
  mayBeRunning(): boolean
  /** Nothing would show that a version is bad. */
  isUnchecked(): boolean
  /** Whether the settings in use are fit for the cache. */
  trust(isGood: boolean): void
}

export interface CopyOptions {
  readonly client: ClusterClient
  /** Follows the keys of the group. Default: the client. */
  readonly streams?: Pick<FeedSource, 'followTogether'>
  /** For its report. */
  readonly traffic?: () => ParticipantReport['traffic']
  readonly group: string
  readonly name: string
  /** Both sorted. See `State`. */
  readonly paths: readonly string[]
  readonly live: readonly string[]
  readonly settleMs: number
  /** From 0 to 1. */
  readonly share: number
  /** After so long without a sign of life a copy is gone. */
  readonly ttlSeconds: number
  readonly program: Program
  readonly log: Log
}
