/**
 * Checks whether the keys have changed since a cohort's target version was read. A cohort consists of the agents of a rollout group that
 * follow the same paths. Its coordinator reports such a change too, in the key `seen`, but it may be dead or may have lost access.
 */

import type { ClusterClient } from '../../client/cluster-client.ts'
import { ApiError } from '../../client/errors.ts'
import type { TxnCondition } from '../../client/keys/changes.ts'
import { newestChange } from '../../client/keys/newest-change.ts'
import { eventIndexOf } from '../../client/watch/watch.ts'
import { type CohortScope, containsChanges, type KeyChanges } from '../../rollout/confirmed-values.ts'
import { hasReadUpTo } from '../../rollout/outcome.ts'
import { type Cohort, SEEN_SENTINEL } from '../../rollout/records.ts'
import { settingsOf } from '../../rollout/settings.ts'
import { DocumentSource } from '../feeds/document-source.ts'
import { readSnapshot, type Snapshot } from '../feeds/feed.ts'
import { SILENT_LOG } from '../log.ts'
import { versionedPairs } from './versioned-keys.ts'

type PathSnapshots = readonly (readonly [path: string, now: Snapshot])[]

export interface CheckedCohort extends Cohort {
  /** Transaction conditions that hold as long as the cohort's keys do not change. */
  readonly guards: readonly TxnCondition[]
}

/** Returns the cohort with `seenIndex` corrected. If the user may not read the keys, the coordinator's value is kept. @throws ClientError */
export async function checkFreshness(
  client: ClusterClient,
  cohort: Cohort,
  signal: AbortSignal = new AbortController().signal,
): Promise<CheckedCohort> {
  if (cohort.state === undefined) return { ...cohort, guards: [] }
  const { paths, live, target } = cohort.state
  try {
    const read = await readPaths(client, paths, signal)
    const guards = read.flatMap(([key, { missing, index }]) => (missing ? [] : { key, unchangedSince: index }))
    if (cohort.seenIndex < 0 || matchesVersion(read, live, target.id)) return { ...cohort, guards }
    // The participants may have different permissions than this user on a shape (the hidden key that records a document's lists, order and
    // types). The history is conclusive, but searching it costs more.
    for (const path of paths) {
      const change = await newestChange(client, path, { except: live, signal })
      if (change !== undefined && !hasReadUpTo(cohort, eventIndexOf(change)))
        return { ...cohort, seenIndex: SEEN_SENTINEL.behind, guards }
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
  for (const path of paths) read.push([path, await readSnapshot(new DocumentSource(client, SILENT_LOG), path, signal)])
  return read
}

function matchesVersion(read: PathSnapshots, live: readonly string[], id: string): boolean {
  return [false, true].some(
    (rollsOutTtlKeys) =>
      settingsOf(new Map(read.map(([path, snapshot]) => [path, versionedPairs(snapshot, live, rollsOutTtlKeys)])))
        .id === id,
  )
}
