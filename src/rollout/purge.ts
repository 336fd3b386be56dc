/**
 * Takes the old values of a key out of the versions that a lane has stored.
 *
 * Otherwise a purged secret would return to the history when its version is removed.
 *
 * A present value takes the place of an old one only if the lane's target has it already. A service can name any key in a version, and must
 * learn nothing of a value that it may not read.
 */

import { isWithin } from '../document/node.ts'
import { isShapeKey } from '../document/shape.ts'
import { asSeen, begin, type Decision, failureIn, refusalIn, versionsOf, type Write } from './decide.ts'
import { hasSeen } from './outcome.ts'
import { COPY_TTL_SECONDS, type Failure, keysOf, type Lane, type Version } from './records.ts'
import { type Settings, savingOf, settingsIn, withPairs } from './settings.ts'
import { changesBetween, overlap } from './verdicts.ts'

export interface Purged {
  readonly key: string
  /** The `modifiedIndex` of a key that exists. */
  readonly indexOf: (key: string) => number | undefined
}

/**
 * @param stored All keys with versions of this lane.
 * @returns `needed`: the group has refused the present value, so its copies can start only with the old one.
 */
export function purgeLane(lane: Lane, stored: ReadonlyMap<string, string>, purged: Purged): Decision | 'needed' {
  const { directory, state } = lane
  const target = state && settingsIn(stored, directory, state.target.id)
  const newest = new Map([...(target?.values.values() ?? [])].flat())
  const presentValue = (key: string): string | undefined =>
    hasSeen(lane, purged.indexOf(key) ?? Number.POSITIVE_INFINITY) ? newest.get(key) : undefined
  const versions = new Map(
    versionsOf(lane)
      .flatMap((id) => settingsIn(stored, directory, id) ?? [])
      .map((old) => [old.id, { old, clean: cleaned(old, purged.key, presentValue) }]),
  )
  const kept = [...versions.values()]
    .filter(({ old, clean }) => old.id === clean.id)
    .map(({ old }) => keysOf(directory).values(old.id))
  const deletes = [...stored.keys()]
    .filter((key) => !kept.some((one) => key.startsWith(one)))
    .map((key): Write => ({ action: 'delete', key }))
  if (state === undefined || kept.length === versions.size) return asSeen(lane, deletes)
  const failure = failureIn(lane)
  const [good, refused] = [state.good, refusalIn(lane)?.version ?? state.target].map(({ id }) => versions.get(id))
  const suspects = good && refused && (failure ?? state.earlier) ? changesBetween(good.old, refused.old) : []
  if (good !== undefined && overlap(suspects, changesBetween(good.old, good.clean))) return 'needed'
  const renamed = (version: Version): Version => ({ ...version, id: versions.get(version.id)?.clean.id ?? version.id })
  // Agents before 2.0.0 may quote the value behind the colon of a reason.
  const unquoted = (one: Failure | undefined): Failure | undefined =>
    one && { ...one, reason: one.reason.replace(/: .*/s, ''), version: one.version && renamed(one.version) }
  const isLifted = suspects.some(([key, value]) => isWithin(purged.key, key) && presentValue(key) !== value)
  const next = { ...state, good: renamed(state.good), target: renamed(state.target) }
  const { conditions, changes } = begin(
    lane,
    next,
    isLifted ? {} : { failure: unquoted(failure), earlier: unquoted(state.earlier), isAccepted: state.isAccepted },
  )
  const saves = [...versions.values()].flatMap(({ old, clean }) =>
    old.id === clean.id ? [] : savingOf(directory, clean),
  )
  return { conditions, changes: [...deletes, ...saves, ...changes, ...withoutRefusals(lane)] }
}

function cleaned(settings: Settings, top: string, presentValue: (key: string) => string | undefined): Settings {
  return withPairs(settings, (pairs) =>
    pairs.flatMap(([key, old]) => {
      const value = isWithin(top, key) && !isShapeKey(key) ? presentValue(key) : old
      return value === undefined ? [] : [[key, value] as const]
    }),
  )
}

/** The copies drop them too in a new round, but only after the history has been purged. */
function withoutRefusals({ directory, reports }: Lane): readonly Write[] {
  return [...reports]
    .filter(([, { refused }]) => refused !== undefined)
    .map(([id, report]) => ({
      action: 'set',
      key: keysOf(directory).report(id),
      value: JSON.stringify({ ...report, refused: undefined }),
      ttl: COPY_TTL_SECONDS,
    }))
}
