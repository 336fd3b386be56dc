/** A lane as people see it, in `muster rollout status` and in the console. */
import { expendable, GAP, hasGap, isServing, servingNeeded } from './capacity.ts'
import { byName, failureIn } from './decide.ts'
import type { Failure, Lane, Report, State, Version } from './records.ts'

const SHOWN_ID_CHARS = 8

export interface CopyStatus {
  readonly name: string
  /** The id of the version that it runs, or ran before its turn. */
  readonly version: string | undefined
  readonly state: 'starting' | 'up to date' | 'waiting' | 'trying' | 'held back' | 'refused' | 'failing'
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

/** Undefined: the lane has no state. */
export function statusOf(lane: Lane): RolloutStatus | undefined {
  if (lane.state === undefined) return undefined
  const state = { ...lane.state, failure: failureIn(lane) }
  const { paths, target, good, failure } = state
  const copies = [...lane.reports.values()].map((report) => copyStatus(report, state)).sort(byName)
  const isDone = good.id === target.id && !copies.some(({ state }) => state === 'waiting' || state === 'trying')
  const warning = failure === undefined ? warningOn(lane, state) : undefined
  return {
    group: lane.directory.split('/')[2] ?? '',
    paths,
    phase: failure !== undefined ? 'stopped' : isDone ? 'done' : 'rolling',
    target,
    good,
    failure,
    updated: copies.filter(({ state }) => state === 'up to date').length,
    copies,
    ...(warning !== undefined && { warning }),
  }
}

/** Those that have a copy, or have stopped: the only copy may have died of the change. */
export function statusesOf(lanes: readonly Lane[]): readonly RolloutStatus[] {
  return lanes
    .flatMap((lane) => statusOf(lane) ?? [])
    .filter(({ copies, phase }) => copies.length > 0 || phase === 'stopped')
}

export function shortId(id: string): string {
  return id.slice(0, SHOWN_ID_CHARS)
}

export function progressText({ updated, copies, target, warning }: RolloutStatus): string {
  const text = `version ${shortId(target.id)} runs on ${updated} of ${copies.length} ${copies.length === 1 ? 'copy' : 'copies'}`
  return warning === undefined ? text : `${text}; ${warning}`
}

function warningOn({ reports }: Lane, { target }: State): string | undefined {
  const started = [...reports].filter(([, { runs }]) => runs !== undefined)
  const copies = started.map(([, report]) => report)
  const waiting = started.filter(([, { runs }]) => runs !== target.id)
  if (waiting.length === 0) return undefined
  if (hasGap(copies)) return GAP
  if (expendable(waiting, copies).length > 0 || copies.some(({ trying }) => trying !== undefined)) return undefined
  return `waiting for more healthy copies: ${copies.filter(isServing).length} serving, and --min-healthy keeps ${servingNeeded(copies)}`
}

function copyStatus({ name, runs: version, trying, refused, problem }: Report, state: State): CopyStatus {
  if (refused?.round === state.round) return { name, version, state: 'refused', reason: refused.reason }
  if (trying !== undefined) return { name, version, state: 'trying' }
  if (version === undefined) return { name, version, state: 'starting' }
  if (problem !== undefined) return { name, version, state: 'failing', reason: problem }
  if (version === state.target.id) return { name, version, state: 'up to date' }
  return { name, version, state: state.failure === undefined ? 'waiting' : 'held back' }
}
