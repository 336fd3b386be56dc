/**
 * Removes the old values of a purged key from the versions that a cohort has stored. A cohort consists of the participants (agents) of a
 * rollout group that follow the same paths.
 *
 * Otherwise a purged secret would return to the history when its version is deleted.
 *
 * The current value replaces an old one only if the cohort's target already contains it. A service can name any key in a version, and must
 * not learn a value that it may not read.
 */

import { isWithin } from '../document/node.ts'
import { isShapeKey } from '../document/shape.ts'
import { changesBetween, changesOverlap } from './confirmed-values.ts'
import { failureIn, rejectedVersionOf, versionsOf } from './failure.ts'
import { hasReadUpTo } from './outcome.ts'
import { type Cohort, cohortKeysOf, phaseOf, REPORT_TTL_SECONDS, type RolloutFailure, type Version } from './records.ts'
import { loadSettings, mapPairs, settingsToWrites, type VersionSettings } from './settings.ts'
import { beginRound, ifStateUnchanged, put, type RolloutTxn, type RolloutWrite } from './writes.ts'

export interface PurgedKey {
  readonly key: string
  /** Returns the `modifiedIndex` of a key, or undefined if it does not exist. */
  readonly indexOf: (key: string) => number | undefined
}

/**
 * @param stored All keys that hold versions of this cohort.
 * @returns the transaction, or `oldValueNeeded` if the group has refused the current value, so that its participants can start only with
 * the old one.
 */
export function purgeCohort(
  cohort: Cohort,
  stored: ReadonlyMap<string, string>,
  purged: PurgedKey,
): RolloutTxn | 'oldValueNeeded' {
  const { directory, state } = cohort
  const target = state && loadSettings(stored, directory, state.target.id)
  const newest = new Map([...(target?.values.values() ?? [])].flat())
  const currentValue = (key: string): string | undefined =>
    hasReadUpTo(cohort, purged.indexOf(key) ?? Number.POSITIVE_INFINITY) ? newest.get(key) : undefined
  const versions = new Map(
    versionsOf(cohort)
      .flatMap((id) => loadSettings(stored, directory, id) ?? [])
      .map((old) => [old.id, { old, clean: withoutOldValues(old, purged.key, currentValue) }]),
  )
  const kept = [...versions.values()]
    .filter(({ old, clean }) => old.id === clean.id)
    .map(({ old }) => cohortKeysOf(directory).values(old.id))
  const deletes = [...stored.keys()]
    .filter((key) => !kept.some((one) => key.startsWith(one)))
    .map((key): RolloutWrite => ({ action: 'delete', key }))
  if (state === undefined || kept.length === versions.size) return ifStateUnchanged(cohort, deletes)
  const failure = failureIn(cohort)
  const [good, refused] = [state.good, rejectedVersionOf(cohort)?.version ?? state.target].map(({ id }) =>
    versions.get(id),
  )
  const refusedChanges = good && refused && (failure ?? state.earlier) ? changesBetween(good.old, refused.old) : []
  if (good !== undefined && changesOverlap(refusedChanges, changesBetween(good.old, good.clean)))
    return 'oldValueNeeded'
  const withNewId = (version: Version): Version => ({
    ...version,
    id: versions.get(version.id)?.clean.id ?? version.id,
  })
  // Agents before 2.0.0 may quote the value after the colon of a reason.
  const redactFailure = (one: RolloutFailure | undefined): RolloutFailure | undefined =>
    one && { ...one, reason: one.reason.replace(/: .*/s, ''), version: one.version && withNewId(one.version) }
  const clearsRefusal = refusedChanges.some(([key, value]) => isWithin(purged.key, key) && currentValue(key) !== value)
  const next = { ...state, good: withNewId(state.good), target: withNewId(state.target) }
  const stop = { failure: redactFailure(failure), earlier: redactFailure(state.earlier) }
  const phase = phaseOf(next, clearsRefusal ? {} : { ...stop, isAccepted: state.phase === 'accepted' })
  const { conditions, changes } = beginRound(cohort, next, phase)
  const saves = [...versions.values()].flatMap(({ old, clean }) =>
    old.id === clean.id ? [] : settingsToWrites(directory, clean),
  )
  return { conditions, changes: [...deletes, ...saves, ...changes, ...withoutRefusals(cohort)] }
}

function withoutOldValues(
  settings: VersionSettings,
  top: string,
  currentValue: (key: string) => string | undefined,
): VersionSettings {
  return mapPairs(settings, (pairs) =>
    pairs.flatMap(([key, old]) => {
      const value = isWithin(top, key) && !isShapeKey(key) ? currentValue(key) : old
      return value === undefined ? [] : [[key, value] as const]
    }),
  )
}

/**
 * Removes refusals from the stored reports. The participants drop them too in a new round, but that would be after the history has been
 * purged.
 */
function withoutRefusals({ directory, reports }: Cohort): readonly RolloutWrite[] {
  return [...reports]
    .filter(([, { refused }]) => refused !== undefined)
    .map(([id, one]) => put(cohortKeysOf(directory).report(id), { ...one, refused: undefined }, REPORT_TTL_SECONDS))
}
