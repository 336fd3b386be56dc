/** Decides whether the keys in the store need a new round, and which versions that round has. */

import { isShapeKey } from '../document/shape.ts'
import {
  type CohortScope,
  changesBetween,
  changesOf,
  changesOverlap,
  containsChanges,
  type KeyChanges,
  type LoadedCohort,
  lastGoodSettings,
  refusalsOf,
  resultsOf,
  subtractChanges,
} from './confirmed-values.ts'
import { rejectedVersionOf } from './failure.ts'
import { isInProgress } from './queue.ts'
import { type ChangeInfo, phaseOf, type RolloutState, type Version } from './records.ts'
import type { VersionSettings } from './settings.ts'
import { beginRound, type RolloutTxn } from './writes.ts'

/** Two versions must fit into one transaction. A larger version stops its rollout. */
const SETTINGS_BYTES_MAX = 2 * 1024 * 1024
const TOO_LARGE = `the keys take more than ${SETTINGS_BYTES_MAX} bytes; follow fewer, or exempt some with --live`

/** The configuration that a participant has read from the store. */
export interface NewestVersion {
  readonly settings: VersionSettings
  readonly index: number
}

export interface RoundView extends NewestVersion {
  readonly cohort: LoadedCohort
  readonly others: readonly LoadedCohort[]
  readonly scope: CohortScope
}

/** @param ownRound The last round that this coordinator began. */
export function needsNewRound(view: RoundView, ownRound: number): boolean {
  const { cohort, others, scope, settings, index } = view
  const { state, stateIndex } = cohort
  if (state === undefined) return true
  // A target index above the state's own index comes from another cluster, from which the keys were copied.
  const isNewer = index > state.target.index || state.target.index > stateIndex
  if (settings.id !== state.target.id) return isNewer && !mustWait(view, state, ownRound)
  // The keys may have changed and changed back while only other cohorts had a coordinator. The values that those cohorts confirmed must
  // not count as newer than the current ones.
  const between = resultsOf(others).filter((other) => other.index > state.target.index && other.index < index)
  return (
    between.length > 0 &&
    changesBetween(settings, lastGoodSettings(settings, scope, between)).some(([key]) => !isShapeKey(key))
  )
}

/** The refused change that a new round would declare fixed. */
export function fixedChange({ cohort, scope, settings }: RoundView): KeyChanges {
  const { state } = cohort
  const refused =
    state?.phase === 'stopped' ? changesOf(cohort, rejectedVersionOf(cohort)?.version ?? state.target) : []
  return containsChanges(settings, scope, refused) ? [] : refused
}

/**
 * @param own The coordinator's name, and the last good settings of its participant. @param change The change that created the version.
 * @returns the transaction, and the settings to store with it.
 */
export function planRound(
  { cohort, others, scope, settings, index }: RoundView,
  own: { readonly name: string; readonly good: VersionSettings },
  change: ChangeInfo | undefined,
): { readonly txn: RolloutTxn; readonly saves: readonly VersionSettings[] } {
  const cohorts = [cohort, ...others]
  const results = resultsOf(cohorts)
  const earlier = refusalsOf(settings, scope, results).find(({ lane }) => lane === undefined)
  const groupGood = lastGoodSettings(settings, scope, results)
  // A refused change is blamed first only while it is in the store. After that, the changes that were written on top of it must be
  // evaluated separately.
  const news = subtractChanges(changesBetween(groupGood, settings), earlier ? changesOf(cohort, earlier.version) : [])
  const target: Version = { id: settings.id, index, since: unconfirmedSince(news, cohorts), change }
  const old = cohort.state?.good
  // Values that other cohorts have confirmed meanwhile are not part of this change, and must not be rolled back with it.
  const catchesUp = earlier === undefined && new Set([groupGood.id, settings.id, old?.id]).size === 3
  const base = old === undefined ? own.good : catchesUp ? groupGood : undefined
  const before = base === undefined ? (old as Version) : { id: base.id, index: old?.index ?? 0 }
  const versions = { paths: scope.paths, live: scope.live, good: before.id === target.id ? target : before, target }
  const fits = ({ text }: VersionSettings): boolean => Buffer.byteLength(text) <= SETTINGS_BYTES_MAX
  const failure = fits(settings) ? undefined : { copy: own.name, reason: TOO_LARGE }
  return {
    txn: beginRound(cohort, versions, phaseOf(versions, { failure, earlier })),
    saves: (base === undefined || base.id === settings.id ? [settings] : [base, settings]).filter(fits),
  }
}

/**
 * A change to other keys waits until the change on trial is confirmed or refused, so that each is evaluated separately. It does not wait
 * during an outage, which may last until that very change ends it.
 */
function mustWait({ cohort, others, scope, settings }: RoundView, state: RolloutState, ownRound: number): boolean {
  // A round that another coordinator began, and that has reached no participant, may be days old.
  const isCurrent = [ownRound, ...[...cohort.slots.values()].map(({ round }) => round)].includes(state.round)
  return (
    isCurrent &&
    state.outage !== 'proven' &&
    isInProgress(cohort, others) &&
    ![...cohort.reports.values()].some(({ runs }) => runs === settings.id) &&
    containsChanges(settings, scope, changesOf(cohort, state.target))
  )
}

/** Computes `Version.since`. If the new version fails, an earlier unconfirmed change may be the cause. */
function unconfirmedSince(news: KeyChanges, cohorts: readonly LoadedCohort[]): number | undefined {
  const indexes = cohorts.flatMap((one) =>
    [rejectedVersionOf(one)?.version ?? [], one.state?.target ?? []]
      .flat()
      .filter((version) => changesOverlap(news, changesOf(one, version)))
      .map((version) => version.since ?? version.index),
  )
  return indexes.length === 0 ? undefined : Math.min(...indexes)
}
