/**
 * Finds the copies of a rollout group that crashed or vanished, by reading the history of their reports.
 *
 * A copy that stops gracefully deletes its report. One that is killed or cut off lets it expire, and one whose program has crashed leaves a
 * last report with the reason, which expires at once. A cohort is the copies of a group that follow the same paths.
 */
import { isRemoval } from '../client/keys/newest-change.ts'
import { type ChangeJson, eventIndexOf } from '../client/keys/node.ts'
import type { HistorySource } from '../client/keys/past-events.ts'
import { isWithin } from '../document/node.ts'
import { type Cohort, groupOf, parseCohorts, ROLLOUTS_DIR } from '../rollout/records.ts'
import { type InstanceChange, isLoss } from './losses.ts'

/** How many recent events are read: for all groups together, and for one group. Older losses are not reported. */
const EVENTS_MAX = { all: 2000, one: 200 } as const
const REPORT_KEY = new RegExp(`^${ROLLOUTS_DIR}/[^/]+/[^/]+/copies/[^/]+$`)

/** A copy has joined (`written`), or has gone. `service` is its group, and `id` its name. */
export interface CopyChange extends InstanceChange {
  /** The key of its report. */
  readonly key: string
  /** The store index at which the copy was last known to run. */
  readonly aliveIndex: number
}

/** Newest first. @param directory Of all groups, or of one. */
export async function readCopyChanges(source: HistorySource, directory: string): Promise<readonly CopyChange[]> {
  const limit = directory === ROLLOUTS_DIR ? EVENTS_MAX.all : EVENTS_MAX.one
  return (await source.history(directory, { limit })).events.flatMap((event) => copyChangeOf(event) ?? [])
}

/** The loss of the last copy, unless that one stopped gracefully or another has joined since. */
export function lastLoss([last]: readonly CopyChange[]): CopyChange | undefined {
  return last !== undefined && isLoss(last) ? last : undefined
}

/**
 * Returns the losses that no new copy has made up for, newest first. A copy has a new id at each start, and by default a new name, so they
 * are counted. A new copy may join before the report of the old one expires.
 */
export function unreplacedLosses(changes: readonly CopyChange[]): readonly CopyChange[] {
  const losses: CopyChange[] = []
  let spare = 0
  // A loss comes first in a tie: the join with the same index is the lost copy's own.
  for (const change of changes.toSorted((a, b) => b.aliveIndex - a.aliveIndex)) {
    if (change.kind === 'written') spare += 1
    else if (change.kind === 'deleted') continue
    else if (spare > 0) spare -= 1
    else losses.push(change)
  }
  return losses
}

/**
 * Finds the groups whose copies are all lost, for a pipeline. Their programs may still run, with the old values.
 * @param cohorts All cohorts of the groups to check. @param isAffected Whether a cohort follows the changed keys.
 */
export async function findLostGroups(
  source: HistorySource,
  cohorts: readonly Cohort[],
  isAffected: (cohort: Cohort) => boolean,
): Promise<ReadonlyMap<string, CopyChange>> {
  const lost = new Map<string, CopyChange>()
  for (const [group, own] of Map.groupBy(cohorts, groupOf)) {
    const affected = own.filter(isAffected)
    if (affected.length === 0 || own.some(({ reports }) => reports.size > 0)) continue
    const loss = lastLoss(await readCopyChanges(source, `${ROLLOUTS_DIR}/${group}`))
    // The last copy may belong to a newer release, which no longer follows these keys.
    if (loss !== undefined && affected.some(({ directory }) => isWithin(directory, loss.key))) lost.set(group, loss)
  }
  return lost
}

function copyChangeOf(event: ChangeJson): CopyChange | undefined {
  const { action, node, prevNode, time } = event
  const { key = '' } = node
  if (!REPORT_KEY.test(key) || (prevNode !== undefined && !isRemoval(event))) return undefined
  const { value = '', modifiedIndex = 0 } = prevNode ?? node
  const [report] = parseCohorts([{ path: key, value, modifiedIndex }])[0]?.reports.values() ?? []
  if (report === undefined) return undefined
  const lossKind = report.unhealthy === undefined ? 'expired' : 'crashed'
  return {
    key,
    service: groupOf({ directory: key }),
    id: report.name,
    atMs: Date.parse(time ?? prevNode?.expiration ?? ''),
    kind: action === 'expire' ? lossKind : prevNode === undefined ? 'written' : 'deleted',
    reason: report.unhealthy,
    aliveIndex: action === 'expire' ? modifiedIndex : eventIndexOf(event),
  }
}
