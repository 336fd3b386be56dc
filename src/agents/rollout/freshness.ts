/**
 * Checks whether the keys have changed since a cohort's target was read. The coordinator reports that too, but it may be dead or may have
 * lost access.
 */

import type { ClusterClient } from '../../client/cluster-client.ts'
import { ApiError } from '../../client/errors.ts'
import type { TxnCondition } from '../../client/keys/changes.ts'
import { newestChange } from '../../client/keys/newest-change.ts'
import { indexOf } from '../../client/watch/watch.ts'
import { type CohortScope, containsChanges, type KeyChanges } from '../../rollout/confirmed-values.ts'
import { hasSeen } from '../../rollout/outcome.ts'
import { type Cohort, SEEN } from '../../rollout/records.ts'
import { settingsOf } from '../../rollout/settings.ts'
import { SILENT } from '../log.ts'
import { DocumentSource } from '../render/document-source.ts'
import { readSnapshot, type Snapshot } from '../render/feed.ts'
import { stagedPairs } from './staged-keys.ts'

type PathSnapshots = readonly (readonly [path: string, now: Snapshot])[]

export interface CheckedCohort extends Cohort {
  /** Transaction conditions that hold as long as the cohort's keys do not change. */
  readonly guards: readonly TxnCondition[]
}

/** Returns the cohort with `seen` corrected. If the user may not read the keys, the coordinator's value is kept. @throws ClientError */
export async function checkCohort(
  client: ClusterClient,
  cohort: Cohort,
  signal: AbortSignal = new AbortController().signal,
): Promise<CheckedCohort> {
  if (cohort.state === undefined) return { ...cohort, guards: [] }
  const { paths, live, target } = cohort.state
  try {
    const read = await readPaths(client, paths, signal)
    const guards = read.flatMap(([key, { missing, index }]) => (missing ? [] : { key, unchangedSince: index }))
    if (cohort.seen < 0 || matchesVersion(read, live, target.id)) return { ...cohort, guards }
    // The participants may have different permissions on a shape than this user. The history is conclusive, but searching it costs more.
    for (const path of paths) {
      const change = await newestChange(client, path, { except: live, signal })
      if (change !== undefined && !hasSeen(cohort, indexOf(change))) return { ...cohort, seen: SEEN.behind, guards }
    }
    return { ...cohort, guards }
  } catch (error) {
    if (error instanceof ApiError && [401, 403].includes(error.status)) return { ...cohort, guards: [] }
    throw error
  }
}

/** Whether the store currently contains all of this change. @throws ClientError */
export async function isChangeStored(
  client: ClusterClient,
  scope: CohortScope,
  changes: KeyChanges,
  signal: AbortSignal,
): Promise<boolean> {
  const read = await readPaths(client, scope.paths, signal)
  return containsChanges(settingsOf(new Map(read.map(([path, { values }]) => [path, [...values]]))), scope, changes)
}

async function readPaths(client: ClusterClient, paths: readonly string[], signal: AbortSignal): Promise<PathSnapshots> {
  const read: [string, Snapshot][] = []
  for (const path of paths) read.push([path, await readSnapshot(new DocumentSource(client, SILENT), path, signal)])
  return read
}

function matchesVersion(read: PathSnapshots, live: readonly string[], id: string): boolean {
  return [false, true].some(
    (stagesExpiring) =>
      settingsOf(new Map(read.map(([path, now]) => [path, stagedPairs(now, live, stagesExpiring)]))).id === id,
  )
}
