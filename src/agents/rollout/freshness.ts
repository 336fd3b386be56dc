/** Whether the keys have changed since a lane's target was read. Its lead says so too, but it may be dead or locked out. */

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

type Reading = readonly (readonly [path: string, now: Snapshot])[]

export interface CheckedLane extends Cohort {
  /** They hold while its keys stay as they are now. */
  readonly guards: readonly TxnCondition[]
}

/** Corrects its `seen`. A user who may not read the keys has to believe the lead. @throws ClientError */
export async function checkLane(
  client: ClusterClient,
  lane: Cohort,
  signal: AbortSignal = new AbortController().signal,
): Promise<CheckedLane> {
  if (lane.state === undefined) return { ...lane, guards: [] }
  const { paths, live, target } = lane.state
  try {
    const read = await readPaths(client, paths, signal)
    const guards = read.flatMap(([key, { missing, index }]) => (missing ? [] : { key, unchangedSince: index }))
    if (lane.seen < 0 || isVersion(read, live, target.id)) return { ...lane, guards }
    // The copies may have other rights on a shape than we have. The history tells, but searching it costs more.
    for (const path of paths) {
      const change = await newestChange(client, path, { except: live, signal })
      if (change !== undefined && !hasSeen(lane, indexOf(change))) return { ...lane, seen: SEEN.behind, guards }
    }
    return { ...lane, guards }
  } catch (error) {
    if (error instanceof ApiError && [401, 403].includes(error.status)) return { ...lane, guards: [] }
    throw error
  }
}

/** Whether the store has all of this change now. @throws ClientError */
export async function isStored(
  client: ClusterClient,
  scope: CohortScope,
  changes: KeyChanges,
  signal: AbortSignal,
): Promise<boolean> {
  const read = await readPaths(client, scope.paths, signal)
  return containsChanges(settingsOf(new Map(read.map(([path, { values }]) => [path, [...values]]))), scope, changes)
}

async function readPaths(client: ClusterClient, paths: readonly string[], signal: AbortSignal): Promise<Reading> {
  const read: [string, Snapshot][] = []
  for (const path of paths) read.push([path, await readSnapshot(new DocumentSource(client, SILENT), path, signal)])
  return read
}

function isVersion(read: Reading, live: readonly string[], id: string): boolean {
  return [false, true].some(
    (stagesExpiring) =>
      settingsOf(new Map(read.map(([path, now]) => [path, stagedPairs(now, live, stagesExpiring)]))).id === id,
  )
}
