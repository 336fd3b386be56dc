/**
 * Checks whether the keys have changed since a cohort's target version was read. A cohort consists of the agents of a rollout group that
 * follow the same paths. Its coordinator reports such a change too, in the key `seen`, but it may be dead or may have lost access.
 */

import type { ClusterClient } from '../../client/cluster-client.ts'
import type { TxnCondition } from '../../client/keys/changes.ts'
import { changesIn } from '../../client/keys/newest-change.ts'
import { unlessDenied } from '../../client/keys/past-events.ts'
import { type CohortScope, containsChanges, type KeyChanges } from '../../rollout/confirmed-values.ts'
import { type Cohort, type RolloutState, SEEN_SENTINEL } from '../../rollout/records.ts'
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

/** Returns the cohorts with `seenIndex` corrected. If the user may not read the keys, the coordinator's value is kept. @throws ClientError */
export async function checkFreshness(
  client: ClusterClient,
  cohorts: readonly Cohort[],
  signal: AbortSignal = new AbortController().signal,
): Promise<readonly CheckedCohort[]> {
  const checked = cohorts.map((cohort) => ({ ...cohort, guards: [] as TxnCondition[] }))
  const differing = []
  for (const cohort of checked) {
    const read = cohort.state && (await unlessDenied(readPaths(client, cohort.state.paths, signal)))
    if (read === undefined) continue
    const { paths, live, target } = cohort.state as RolloutState
    cohort.guards = read.flatMap(([key, { missing, index }]) => (missing ? [] : { key, unchangedSince: index }))
    if (cohort.seenIndex >= 0 && !matchesVersion(read, live, target.id))
      differing.push({ cohort, paths, except: live, after: Math.max(cohort.seenIndex, target.index) })
  }
  // The participants may have different permissions than this user on a shape (the hidden key that records a document's lists, order and
  // types). The history is conclusive, but searching it costs more, so all cohorts share one search.
  for await (const { scope } of changesIn(client, differing, { signal, onDenied() {} }))
    Object.assign(scope.cohort, { seenIndex: SEEN_SENTINEL.behind })
  return checked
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
