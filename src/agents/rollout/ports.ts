/** The interfaces through which a rollout participant uses the agent that it runs in. */

import type { ClusterClient } from '../../client/cluster-client.ts'
import type { Log } from '../../platform/logger.ts'
import type { Diagnosis } from '../../platform/public-reason.ts'
import type { NewestVersion } from '../../rollout/new-round.ts'
import type { ParticipantReport } from '../../rollout/records.ts'
import type { VersionSettings } from '../../rollout/settings.ts'
import type { FeedSource } from '../feeds/feed.ts'
import type { Supervisor } from '../supervisor/supervisor.ts'

export interface ManagedProgram {
  /** Returns undefined if the configuration cannot be read at the moment. */
  newest(): NewestVersion | undefined
  /** Like `newest`, but debounced: it ignores a burst of changes that may not have ended yet. */
  debounced(): NewestVersion | undefined
  /** The version with which the program has started from the cache, if it has. */
  cached(): VersionSettings | undefined
  /** Reloads or restarts the program, or starts one that has exited. Never rejects: see `problem`. @returns whether it started a process. */
  applySettings(settings: VersionSettings, isOnTrial: boolean): Promise<boolean>
  /** Why the settings in use have not reached the program. */
  problem(): Diagnosis | undefined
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
  readonly supervisor: Supervisor
  readonly log: Log
}
