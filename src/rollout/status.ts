/** A lane as people see it, in `muster rollout status` and in the console. */
import { GAP, hasGap, isServing, servingNeeded } from './capacity.ts'
import { failureIn } from './decide.ts'
import { busyCount, byName, isSick, queueOf } from './queue.ts'
import {
  type Failure,
  groupOf,
  isConfirmed,
  type Lane,
  othersOf,
  type Report,
  SEEN,
  type State,
  type Version,
} from './records.ts'

const SHOWN_ID_CHARS = 8
const FULL = 'the store is full; the rollout goes on when it has room'
const BEHIND = 'the keys have changed since, and their rollout has not begun'
export const NONE_HEALTHY = 'no copy is healthy'
export const UNCHECKED =
  'nothing checks the reload, so a bad change would reach all copies: give --check, or a check_cmd'

export interface CopyStatus {
  readonly name: string
  /** The id of the version that it runs, or ran before its turn. */
  readonly version: string | undefined
  readonly state: 'starting' | 'up to date' | 'waiting' | 'trying' | 'held back' | 'refused' | 'failing' | 'unhealthy'
  readonly reason?: string
}

export interface RolloutStatus {
  readonly group: string
  readonly paths: readonly string[]
  readonly phase: 'done' | 'rolling' | 'stopped'
  readonly target: Version
  readonly good: Version
  readonly failure: Failure | undefined
  /** How many copies run the target. */
  readonly updated: number
  readonly copies: readonly CopyStatus[]
  /** Why it waits, or that it interrupts the service. */
  readonly warning?: string
}

/** Undefined: the lane has no state. @param others The other lanes of its group. */
export function statusOf(lane: Lane, others: readonly Lane[] = []): RolloutStatus | undefined {
  if (lane.state === undefined) return undefined
  const lead = lane.reports.get(lane.lead ?? '')
  const found = failureIn(lane) ?? (lane.seen === SEEN.full && lead ? { copy: lead.name, reason: FULL } : undefined)
  const state = { ...lane.state, failure: found && { copy: found.copy, reason: found.reason } }
  const { paths, target, good, failure } = state
  const copies = [...lane.reports.values()].map((report) => copyStatus(report, state)).sort(byName)
  const hasAll =
    isConfirmed(state) &&
    copies.every(({ version, state }) => version === target.id && state !== 'trying' && state !== 'failing')
  const isBehind = lane.seen < 0
  const warning = failure !== undefined ? undefined : hasAll && isBehind ? BEHIND : warningOn(lane, state, others)
  return {
    group: groupOf(lane),
    paths,
    phase: failure !== undefined ? 'stopped' : hasAll && !isBehind ? 'done' : 'rolling',
    target,
    good,
    failure,
    updated: copies.filter(({ state }) => state === 'up to date').length,
    copies,
    ...(warning !== undefined && { warning }),
  }
}

/** Of the lanes that have a copy. In a group without any, of those that have stopped: the only copy may have died of the change. */
export function statusesOf(lanes: readonly Lane[]): readonly RolloutStatus[] {
  return lanes.flatMap((lane) => {
    const others = othersOf(lane, lanes)
    const isShown =
      lane.reports.size > 0 || (failureIn(lane) !== undefined && others.every(({ reports }) => reports.size === 0))
    return (isShown && statusOf(lane, others)) || []
  })
}

export function shortId(id: string): string {
  return id.slice(0, SHOWN_ID_CHARS)
}

export function progressText({ updated, copies, target, warning }: RolloutStatus): string {
  const text = `version ${shortId(target.id)} runs on ${updated} of ${copies.length} ${copies.length === 1 ? 'copy' : 'copies'}`
  return warning === undefined ? text : `${text}; ${warning}`
}

function warningOn(lane: Lane, state: State, others: readonly Lane[]): string | undefined {
  const own = [...lane.reports.values()]
  if (own.every(({ runs = state.target.id }) => runs === state.target.id)) return undefined
  if (own.every(isSick)) return NONE_HEALTHY
  const { copies, lacksCapacity } = queueOf(lane, state, others)
  if (hasGap(copies)) return GAP
  if (lacksCapacity && [lane, ...others].every((one) => busyCount(one) === 0))
    return `waiting for more healthy copies: ${copies.filter(isServing).length} serving, and --min-healthy keeps ${servingNeeded(copies)}`
  return own.some(({ isUnchecked }) => isUnchecked) ? UNCHECKED : undefined
}

function copyStatus({ name, runs: version, trying, refused, problem, unhealthy }: Report, state: State): CopyStatus {
  if (refused?.round === state.round) return { name, version, state: 'refused', reason: refused.reason }
  if (trying !== undefined) return { name, version, state: 'trying' }
  if (version === undefined) return { name, version, state: 'starting' }
  if (problem !== undefined) return { name, version, state: 'failing', reason: problem }
  if (unhealthy !== undefined) return { name, version, state: 'unhealthy', reason: unhealthy }
  if (version === state.target.id) return { name, version, state: 'up to date' }
  return { name, version, state: state.failure === undefined ? 'waiting' : 'held back' }
}
