/**
 * Derives, key by key, the values that a rollout group has confirmed and refused.
 *
 * A cohort consists of the participants (agents) of a group that follow the same paths, except for the `live` paths, which bypass rollouts.
 * The values are computed from all cohorts, including those whose participants are gone. So there is no second record that could disagree.
 */
import { isWithin, mapTree } from '../document/node.ts'
import { decodeShape, encodeShape, isShapeKey, shapeAt, shapeKey } from '../document/shape.ts'
import { type RejectedVersion, rejectedVersionOf } from './failure.ts'
import type { Cohort, RolloutState, Version } from './records.ts'
import { type KeyValuePairs, mapPairs, type VersionSettings } from './settings.ts'

/** The paths that a cohort follows. */
export interface CohortScope extends Pick<RolloutState, 'paths' | 'live'> {
  readonly directory: string
}

export interface LoadedCohort extends Cohort {
  /** By id. A version is missing if it was too large to store, or if the cohort has moved on since its state was read. */
  readonly versions: ReadonlyMap<string, VersionSettings | undefined>
}

/** The last good version of one cohort, and the version that it has refused, if any. */
export interface CohortResult extends CohortScope {
  readonly good: VersionSettings
  /** The store index at which `good` was read. */
  readonly index: number
  readonly refused?: { readonly refusal: RejectedVersion; readonly settings: VersionSettings } | undefined
}

/** Keys with their new values. An undefined value means that the key was removed. */
export type KeyChanges = readonly (readonly [key: string, value: string | undefined])[]

export function resultsOf(cohorts: readonly LoadedCohort[]): readonly CohortResult[] {
  return cohorts.flatMap((cohort) => {
    const { directory, state, stateIndex, versions } = cohort
    const good = state && versions.get(state.good.id)
    if (state === undefined || good === undefined) return []
    const refusal = rejectedVersionOf(cohort)
    const settings = refusal && versions.get(refusal.version.id)
    // An index above the state's own index comes from another cluster.
    const index = state.good.index > stateIndex ? 0 : state.good.index
    return { ...state, directory, good, index, refused: refusal && settings && { refusal, settings } }
  })
}

/** The changes of a version relative to the cohort's last good version. */
export function changesOf({ state, versions }: LoadedCohort, { id }: Version): KeyChanges {
  const [before, after] = [state && versions.get(state.good.id), versions.get(id)]
  return before && after ? changesBetween(before, after) : []
}

/** For each key, the latest value that any cohort has confirmed. Keys that no cohort has followed are taken from `base`. */
export function lastGoodSettings(
  base: VersionSettings,
  scope: CohortScope,
  group: readonly CohortResult[],
): VersionSettings {
  const oldestFirst = group.toSorted((a, b) => a.index - b.index)
  const latest = mapPairs(base, (pairs, path) =>
    oldestFirst.reduce((merged, cohort) => overlayGoodValues(merged, path, scope, cohort), pairs),
  )
  const own = group.find(({ directory }) => directory === scope.directory)
  const refusedChanges = own === undefined ? [] : changesToAvoid(own, scope, group)
  if (own === undefined || !containsChanges(latest, scope, refusedChanges)) return latest
  // The change works for another release of the program, but this cohort has refused it.
  const keys = new Set(refusedChanges.map(([key]) => key))
  return mapPairs(latest, (pairs, path) => [
    ...pairs.filter(([key]) => !keys.has(key)),
    ...(own.good.values.get(path) ?? []).filter(([key]) => keys.has(key)),
  ])
}

/**
 * The refusals whose change these settings still contain. A refusal from another cohort has that cohort's directory in the stored field
 * `lane`, and no `judge` (the participant that must retest the change).
 */
export function refusalsOf(
  settings: VersionSettings,
  scope: CohortScope,
  group: readonly CohortResult[],
): readonly RejectedVersion[] {
  return group.flatMap((cohort) => {
    if (cohort.refused === undefined || !containsChanges(settings, scope, changesToAvoid(cohort, scope, group)))
      return []
    const { refusal } = cohort.refused
    return cohort.directory === scope.directory ? refusal : { ...refusal, judge: undefined, lane: cohort.directory }
  })
}

/**
 * Whether the settings contain every key of a change that is in their scope. It is unknown which key was at fault, so any key that differs
 * may be the fix.
 */
export function containsChanges(settings: VersionSettings, scope: CohortScope, changes: KeyChanges): boolean {
  const visible = changes.filter(([key]) => follows(scope, key))
  const values = byKey(settings)
  return visible.length > 0 && visible.every(([key, value]) => values.get(key) === value)
}

/** Whether both changes give some key the same value. */
export function changesOverlap(some: KeyChanges, others: KeyChanges): boolean {
  return subtractChanges(some, others).length < some.length
}

export function subtractChanges(some: KeyChanges, others: KeyChanges): KeyChanges {
  const values = new Map(others)
  return some.filter(([key, value]) => !values.has(key) || values.get(key) !== value)
}

/**
 * Shape keys, which record the lists, order and types of a document, count only if nothing else differs, since every new key changes a
 * shape.
 */
export function changesBetween(before: VersionSettings, after: VersionSettings): KeyChanges {
  const old = byKey(before)
  const now = byKey(after)
  const keys = [...new Set([...old.keys(), ...now.keys()])].filter((key) => old.get(key) !== now.get(key))
  return (keys.every(isShapeKey) ? keys : keys.filter((key) => !isShapeKey(key))).map((key) => [key, now.get(key)])
}

/** The part of a cohort's refused change that the requesting cohort must avoid. */
function changesToAvoid(cohort: CohortResult, requester: CohortScope, group: readonly CohortResult[]): KeyChanges {
  if (cohort.refused === undefined) return []
  const { settings, refusal } = cohort.refused
  const changes = changesBetween(cohort.good, settings)
  const later = group
    .filter(({ index }) => index > cohort.index)
    .map((other) => ({ ...other, values: byKey(other.good) }))
  const unconfirmed = changes.filter(
    ([key, value]) => !later.some((other) => follows(other, key) && other.values.get(key) === value),
  )
  if (cohort.directory === requester.directory) return unconfirmed.length > 0 ? unconfirmed : changes
  // A cohort without participants does not notice that a value was replaced.
  return unconfirmed.filter(
    ([key]) => !later.some((other) => follows(other, key) && other.index > refusal.version.index),
  )
}

function overlayGoodValues(base: KeyValuePairs, path: string, scope: CohortScope, cohort: CohortResult): KeyValuePairs {
  let pairs = base
  for (const [theirPath, theirs] of cohort.good.values) {
    const [outer, inner] = theirPath.length < path.length ? [theirPath, path] : [path, theirPath]
    if (!isWithin(outer, inner) || inner.includes('/_', outer.length - 1)) continue
    const isShared = (key: string): boolean => isWithin(inner, key) && follows(cohort, key) && follows(scope, key)
    const shape = mergeShapes(pairs, path, theirs, theirPath)
    pairs = [...pairs.filter(([key]) => !isShared(key)), ...theirs.filter(([key]) => isShared(key))].filter(
      ([key]) => !isShapeKey(key),
    )
    if (shape !== undefined) pairs = [...pairs, [shapeKey(path), shape]]
  }
  return pairs
}

/** Merges the shapes of two followed paths. Lists and types must match the values that they were stored with. */
function mergeShapes(ours: KeyValuePairs, path: string, theirs: KeyValuePairs, theirPath: string): string | undefined {
  const ourText = new Map(ours).get(shapeKey(path))
  const theirText = new Map(theirs).get(shapeKey(theirPath))
  if (path === theirPath) return theirText
  const whole = decodeShape(ourText)
  const part = decodeShape(theirText)
  const shape = isWithin(theirPath, path)
    ? part && shapeAt(new Map([[theirPath, part]]), path)
    : whole &&
      mapTree(whole, path, (node, key) =>
        key === theirPath ? part && { ...node, type: part.type, children: part.children } : node,
      )
  return shape && encodeShape(shape)
}

function follows({ paths, live }: CohortScope, key: string): boolean {
  return paths.some((path) => isWithin(path, key)) && !live.some((path) => isWithin(path, key))
}

function byKey({ values }: VersionSettings): ReadonlyMap<string, string> {
  return new Map([...values.values()].flat())
}
