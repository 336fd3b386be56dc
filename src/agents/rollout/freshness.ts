/** Whether the keys have changed since a lane's target was read. Its lead says so too, but it may be dead or locked out. */

import type { ClusterClient } from '../../client/cluster-client.ts'
import { ApiError } from '../../client/errors.ts'
import type { TxnCondition } from '../../client/keys/changes.ts'
import { newestChange } from '../../client/keys/newest-change.ts'
import { indexOf } from '../../client/watch/watch.ts'
import { hasSeen } from '../../rollout/outcome.ts'
import { type Lane, SEEN } from '../../rollout/records.ts'
import { settingsOf } from '../../rollout/settings.ts'
import { SILENT } from '../log.ts'
import { DocumentSource } from '../render/document-source.ts'
import { readOnce, type Snapshot } from '../render/feed.ts'
import { stagedPairs } from './staged-keys.ts'

export interface CheckedLane extends Lane {
  /** They hold while its keys stay as they are now. */
  readonly guards: readonly TxnCondition[]
}

/** Corrects its `seen`. A user who may not read the keys has to believe the lead. @throws ClientError */
export async function checkLane(
  client: ClusterClient,
  lane: Lane,
  signal: AbortSignal = new AbortController().signal,
): Promise<CheckedLane> {
  if (lane.state === undefined) return { ...lane, guards: [] }
  const { paths, live, target } = lane.state
  const read: [string, Snapshot][] = []
  try {
    for (const path of paths) read.push([path, await readOnce(new DocumentSource(client, SILENT), path, signal)])
    const guards = read.flatMap(([key, { missing, index }]) => (missing ? [] : { key, unchangedSince: index }))
    const isTarget = (stagesExpiring: boolean): boolean =>
      settingsOf(new Map(read.map(([path, now]) => [path, stagedPairs(now, live, stagesExpiring)]))).id === target.id
    if (lane.seen < 0 || isTarget(false) || isTarget(true)) return { ...lane, guards }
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
