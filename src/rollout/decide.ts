/**
 * What to do next in a rollout, from what is known of its lane.
 *
 * That knowledge may be old, and two copies may both believe that they lead. So each decision is a transaction that holds only while the
 * state is the one that was seen, and every decision of a lead writes the state.
 */
import { expendable, hasGap } from './capacity.ts'
import {
  type Failure,
  KEPT_SECONDS,
  keysOf,
  type Lane,
  type Report,
  type State,
  type Turn,
  type Version,
} from './records.ts'

/** Turns that are out at once, whatever the share. One transaction offers them all. */
const TURNS_MAX = 2000
const VANISHED = 'it ended or lost the store during its turn'

type Write =
  | {
      readonly action: 'set'
      readonly key: string
      readonly value: string
      readonly ttl: number
      readonly prevExist?: true
    }
  | { readonly action: 'delete'; readonly key: string; readonly prevValue?: string }

export interface Decision {
  readonly conditions: readonly { readonly key: string; readonly prevIndex?: number; readonly prevExist?: false }[]
  readonly changes: readonly Write[]
}

/** Whether a version that a lead has read calls for a new round. One that is older than the target does not. */
export function isNews({ state, stateIndex }: Lane, { id, index }: Version): boolean {
  if (state === undefined) return true
  // An index from the future is that of another cluster, from which the keys were copied.
  return id !== state.target.id && (index > state.target.index || state.target.index > stateIndex)
}

/** Begins a round. The turns of the last one are void from then on. */
export function begin(lane: Lane, state: Omit<State, 'round'>): Decision {
  return withState(lane, { ...state, round: Math.max(lane.stateIndex, state.target.index, lane.state?.round ?? 0) + 1 })
}

/** @param share The part of all copies that may have a turn at once, from 0 to 1. */
export function leadStep(lane: Lane, share: number): Decision | undefined {
  const { state, reports, turns } = lane
  if (state === undefined) return undefined
  const keys = keysOf(lane.directory)
  const failure = failureIn(lane)
  if (failure !== state.failure) return withState(lane, { ...state, failure })
  const withdrawn = [...turns].filter(([id, { round }]) => !isOpen(state, round) || !reports.has(id))
  if (withdrawn.length > 0) {
    // Compared, because a copy that seemed gone may have taken its turn since.
    const deletes = withdrawn.map(
      ([id, turn]): Write => ({ action: 'delete', key: keys.turn(id), prevValue: JSON.stringify(turn) }),
    )
    return withState(lane, state, deletes)
  }
  const started = [...reports].filter(([, { runs }]) => runs !== undefined)
  const isBusy = started.some(([, { trying, refused }]) => trying !== undefined || refused?.round === state.round)
  if (failure !== undefined || turns.size > 0 || isBusy || started.length === 0) return undefined
  const waiting = started.filter(([, { runs }]) => runs !== state.target.id).sort(([, a], [, b]) => byName(a, b))
  if (waiting.length === 0)
    return state.good.id === state.target.id ? undefined : withState(lane, { ...state, good: state.target })
  const count =
    waiting.length === started.length ? 1 : Math.min(Math.max(1, Math.floor(share * started.length)), TURNS_MAX)
  const copies = started.map(([, report]) => report)
  const offers = expendable(waiting, copies)
    .slice(0, count)
    .map(([id, { name }]) =>
      put(keys.turn(id), { round: state.round, name, isTaken: false, ...(hasGap(copies) && { hasGap: true }) }),
    )
  return offers.length === 0 ? undefined : withState(lane, state, offers)
}

/** Also one that no lead has written down yet. */
export function failureIn({ state, reports, turns }: Lane): Failure | undefined {
  if (state === undefined || state.failure !== undefined) return state?.failure
  const lost = [...turns].find(([id, { round, isTaken }]) => isTaken && round === state.round && !reports.has(id))
  return lost && { copy: lost[1].name, reason: VANISHED }
}

export type CopyStep =
  /** Run this version, without a turn: nothing runs yet. */
  | { readonly kind: 'start'; readonly version: string }
  /** The round of its trial is over. Go back. */
  | { readonly kind: 'abort' }
  /** Write the decision and the report together. If that succeeds and there is a version, try it. */
  | {
      readonly kind: 'write'
      readonly decision: Decision
      readonly report: Report
      readonly version?: string
      readonly hasGap?: true | undefined
    }

/** A copy needs to see only the state and its own turn. @param report What it knows of itself, which may be more than the store does. */
export function copyStep(lane: Lane, id: string, report: Report): CopyStep | undefined {
  const { state } = lane
  if (state === undefined) return undefined
  const { name, runs, trying, refused, traffic } = report
  if (runs === undefined) return { kind: 'start', version: state.good.id }
  if (refused !== undefined && isOpen(state, refused.round))
    return {
      kind: 'write',
      report,
      decision: withState(lane, { ...state, failure: { copy: name, reason: refused.reason } }),
    }
  if (trying !== undefined) return isOpen(state, trying) ? undefined : { kind: 'abort' }
  const turn = lane.turns.get(id)
  if (turn === undefined || !isOpen(state, turn.round)) return undefined
  const key = keysOf(lane.directory).turn(id)
  if (runs === state.target.id) return { kind: 'write', report, decision: asSeen(lane, [{ action: 'delete', key }]) }
  const decision = asSeen(lane, [{ ...put(key, { ...turn, isTaken: true }), prevExist: true }])
  return {
    kind: 'write',
    decision,
    report: { name, runs, trying: turn.round, traffic },
    version: state.target.id,
    hasGap: turn.hasGap,
  }
}

export function withState(lane: Lane, state: State, more: readonly Write[] = []): Decision {
  return asSeen(lane, [put(keysOf(lane.directory).state, state), ...more])
}

export function asSeen({ directory, stateIndex }: Lane, changes: readonly Write[]): Decision {
  const key = keysOf(directory).state
  return { conditions: [stateIndex === 0 ? { key, prevExist: false } : { key, prevIndex: stateIndex }], changes }
}

export function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return Number(a.name > b.name) - Number(a.name < b.name)
}

function isOpen(state: State, round: number): boolean {
  return state.round === round && state.failure === undefined
}

function put(key: string, record: State | Turn): Write & { readonly action: 'set' } {
  return { action: 'set', key, value: JSON.stringify(record), ttl: KEPT_SECONDS }
}
