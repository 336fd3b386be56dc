/**
 * What a group has confirmed and refused, key by key.
 *
 * It is derived from the lanes, also from those whose copies are gone. So there is no second record that could disagree.
 */
import { isWithin, mapTree } from '../document/node.ts'
import { decodeShape, encodeShape, isShapeKey, shapeAt, shapeKey } from '../document/shape.ts'
import type { Refusal } from './decide.ts'
import type { State } from './records.ts'
import { type Pairs, type Settings, withPairs } from './settings.ts'

/** What a lane follows. */
export interface Scope extends Pick<State, 'paths' | 'live'> {
  readonly directory: string
}

/** Those of one lane. */
export interface Verdicts extends Scope {
  readonly good: Settings
  /** The store index at which `good` was read. */
  readonly index: number
  readonly refused?: { readonly refusal: Refusal; readonly settings: Settings } | undefined
}

/** Undefined: the key was removed. */
export type Changes = readonly (readonly [key: string, value: string | undefined])[]

/** For each key, the latest value that any lane has confirmed. Keys that no lane has followed are taken from `base`. */
export function lastGood(base: Settings, scope: Scope, group: readonly Verdicts[]): Settings {
  const oldestFirst = group.toSorted((a, b) => a.index - b.index)
  const latest = withPairs(base, (pairs, path) =>
    oldestFirst.reduce((sofar, lane) => overlaid(sofar, path, scope, lane), pairs),
  )
  const own = group.find(({ directory }) => directory === scope.directory)
  const suspects = own === undefined ? [] : suspectsOf(own, scope, group)
  if (own === undefined || !contains(latest, scope, suspects)) return latest
  // It works for another release, but this one has refused it.
  const keys = new Set(suspects.map(([key]) => key))
  return withPairs(latest, (pairs, path) => [
    ...pairs.filter(([key]) => !keys.has(key)),
    ...(own.good.values.get(path) ?? []).filter(([key]) => keys.has(key)),
  ])
}

/** Those whose change these settings still contain. One of another lane names that lane. */
export function refusalsOf(settings: Settings, scope: Scope, group: readonly Verdicts[]): readonly Refusal[] {
  return group.flatMap((lane) => {
    if (lane.refused === undefined || !contains(settings, scope, suspectsOf(lane, scope, group))) return []
    const { refusal } = lane.refused
    return lane.directory === scope.directory ? refusal : { ...refusal, judge: undefined, lane: lane.directory }
  })
}

/** Whether the settings hold all of a change that they can see. Nobody knows which key was at fault, so one that differs may be the fix. */
export function contains(settings: Settings, scope: Scope, changes: Changes): boolean {
  const visible = changes.filter(([key]) => follows(scope, key))
  const values = byKey(settings)
  return visible.length > 0 && visible.every(([key, value]) => values.get(key) === value)
}

/** Whether both give some key the same value. */
export function overlap(some: Changes, others: Changes): boolean {
  return without(some, others).length < some.length
}

export function without(some: Changes, others: Changes): Changes {
  const values = new Map(others)
  return some.filter(([key, value]) => !values.has(key) || values.get(key) !== value)
}

/** Shapes count only where nothing else differs, since every new key changes one. */
export function changesBetween(before: Settings, after: Settings): Changes {
  const [old, now] = [byKey(before), byKey(after)]
  const keys = [...new Set([...old.keys(), ...now.keys()])].filter((key) => old.get(key) !== now.get(key))
  return (keys.every(isShapeKey) ? keys : keys.filter((key) => !isShapeKey(key))).map((key) => [key, now.get(key)])
}

/** The part of a lane's refused change that the asker has to avoid. */
function suspectsOf(lane: Verdicts, asker: Scope, group: readonly Verdicts[]): Changes {
  if (lane.refused === undefined) return []
  const { settings, refusal } = lane.refused
  const changes = changesBetween(lane.good, settings)
  const later = group
    .filter(({ index }) => index > lane.index)
    .map((other) => ({ ...other, values: byKey(other.good) }))
  const unproven = changes.filter(
    ([key, value]) => !later.some((other) => follows(other, key) && other.values.get(key) === value),
  )
  if (lane.directory === asker.directory) return unproven.length > 0 ? unproven : changes
  // A lane without copies does not notice that a value was replaced.
  return unproven.filter(([key]) => !later.some((other) => follows(other, key) && other.index > refusal.version.index))
}

function overlaid(base: Pairs, path: string, scope: Scope, lane: Verdicts): Pairs {
  let pairs = base
  for (const [theirPath, theirs] of lane.good.values) {
    const [outer, inner] = theirPath.length < path.length ? [theirPath, path] : [path, theirPath]
    if (!isWithin(outer, inner) || inner.includes('/_', outer.length - 1)) continue
    const isShared = (key: string): boolean => isWithin(inner, key) && follows(lane, key) && follows(scope, key)
    const shape = graftedShape(pairs, path, theirs, theirPath)
    pairs = [...pairs.filter(([key]) => !isShared(key)), ...theirs.filter(([key]) => isShared(key))].filter(
      ([key]) => !isShapeKey(key),
    )
    if (shape !== undefined) pairs = [...pairs, [shapeKey(path), shape]]
  }
  return pairs
}

/** Lists and types have to match the values that they come with. */
function graftedShape(ours: Pairs, path: string, theirs: Pairs, theirPath: string): string | undefined {
  const [ourText, theirText] = [new Map(ours).get(shapeKey(path)), new Map(theirs).get(shapeKey(theirPath))]
  if (path === theirPath) return theirText
  const [whole, part] = [decodeShape(ourText), decodeShape(theirText)]
  const shape = isWithin(theirPath, path)
    ? part && shapeAt(new Map([[theirPath, part]]), path)
    : whole &&
      mapTree(whole, path, (node, key) =>
        key === theirPath ? part && { ...node, type: part.type, children: part.children } : node,
      )
  return shape && encodeShape(shape)
}

function follows({ paths, live }: Scope, key: string): boolean {
  return paths.some((path) => isWithin(path, key)) && !live.some((path) => isWithin(path, key))
}

function byKey({ values }: Settings): ReadonlyMap<string, string> {
  return new Map([...values.values()].flat())
}
