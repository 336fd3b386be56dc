/**
 * What to do next in a rollout, from what is known of its lane.
 *
 * That knowledge may be old, and two copies may both believe that they lead. So each decision is a transaction that holds only while the
 * state is the one that was seen, and every decision of a lead writes the state.
 */

import { hasGap } from './capacity.ts'
import { busyCount, isSick, type Queue, queueOf } from './queue.ts'
import {
  type Failure,
  isConfirmed,
  KEPT_SECONDS,
  keysOf,
  type Lane,
  NO_ROUND,
  type Report,
  type State,
  type Turn,
  type Version,
} from './records.ts'

/** Turns that are out at once, whatever the share. One transaction offers them all. */
const TURNS_MAX = 2000
const VANISHED = 'it ended or lost the store during its turn'
const VANISHED_LATER = 'it was killed or lost the store soon after its turn'

export type Write =
  | {
      readonly action: 'set'
      readonly key: string
      readonly value: string
      readonly ttl: number
      readonly prevValue?: string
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
export function begin(
  lane: Lane,
  { paths, live, good, target }: Omit<State, 'round'>,
  more: Partial<State> = {},
): Decision {
  return withState(lane, { paths, live, good, target, round: nextRound(lane, target), ...more })
}

/** Forgets the refusal, but not that an earlier change is the first suspect. */
export function retried(lane: Lane, state: State): Decision {
  const first = state.earlier?.version
  return begin(
    lane,
    first === undefined ? state : { ...state, target: { ...state.target, since: first.since ?? first.index } },
  )
}

export function nextRound({ stateIndex, state }: Lane, target: Version): number {
  return Math.max(stateIndex, target.index, state?.round ?? 0) + 1
}

export interface Surroundings {
  /** The other lanes of the group. */
  readonly others?: readonly Lane[]
  /** A failure in one of them, of a change that the target contains. */
  readonly inherited?: Failure | undefined
  /** The round is so young that it waits for copies that are starting. */
  readonly isPatient?: boolean
}

/** @param share The part of all copies that may have a turn at once, from 0 to 1. */
export function leadStep(
  lane: Lane,
  share: number,
  { others = [], inherited, isPatient }: Surroundings = {},
): Decision | undefined {
  const { state, turns } = lane
  if (state === undefined) return undefined
  const failure = failureIn(lane) ?? (state.earlier === undefined ? inherited : undefined)
  if (failure !== state.failure) return withState(lane, { ...state, failure })
  const withdrawal = withdrawTurns(lane, state)
  if (withdrawal !== undefined || busyCount(lane) > 0) return withdrawal
  const queue = queueOf(lane, state, others)
  if (failure?.lane !== undefined && inherited === undefined) return begin(lane, state)
  if (failure !== undefined) {
    // Where nothing works, a refused version can do no more harm, and may be the cure.
    const earlier = { ...(refusalIn(lane) ?? failure), judge: undefined }
    return queue.isDown && queue.next.length > 0
      ? begin(lane, state, { earlier, hasMissed: state.hasMissed })
      : undefined
  }
  if (queue.isSuspect && queue.next.length === 0) return withState(lane, { ...state, failure: state.earlier })
  // The report of a killed copy lasts for a while. So nothing goes on until all that have passed have shown that they are alive.
  if (turns.size > 0 && state.rollCall === undefined) return withState(lane, { ...state, rollCall: lane.stateIndex })
  if ([...turns.values()].some(({ passed }) => passed !== state.rollCall)) return undefined
  if (isPatient === true && queue.hasStarting && !queue.isDown) return undefined
  if (queue.isThrough && !isConfirmed(state))
    return withState(lane, { ...state, good: state.target, earlier: undefined })
  return offerTurns(lane, state, queue, others, share)
}

function withdrawTurns(lane: Lane, state: State): Decision | undefined {
  const { reports, turns, directory } = lane
  const over = [...turns].filter(
    ([id, { round, passed }]) =>
      !isOpen(state, round) || !reports.has(id) || (passed !== undefined && isConfirmed(state)),
  )
  if (over.length === 0) return undefined
  // Compared, because a copy that seemed gone may have taken its turn since.
  const deletes = over
    .slice(0, TURNS_MAX)
    .map(
      ([id, turn]): Write => ({ action: 'delete', key: keysOf(directory).turn(id), prevValue: JSON.stringify(turn) }),
    )
  return withState(lane, over.some(([id]) => !reports.has(id)) ? { ...state, hasMissed: true } : state, deletes)
}

/** The lanes of a group share one budget, so this also holds only while the others are as they were seen. */
function offerTurns(
  lane: Lane,
  state: State,
  queue: Queue,
  others: readonly Lane[],
  share: number,
): Decision | undefined {
  const { round, target } = state
  const isKnown =
    queue.isProven || others.some((other) => (other.state?.good.index ?? 0) >= (target.change ?? target).index)
  const isTriedElsewhere = others.some(({ turns, reports }) => [...turns.keys()].some((id) => reports.has(id)))
  if (!isKnown && isTriedElsewhere && !queue.isDown) return undefined
  const budget = others.reduce(
    (left, other) => left - busyCount(other),
    Math.max(1, Math.floor(share * queue.copies.length)),
  )
  const count = Math.min(budget, queue.isProven ? TURNS_MAX : 1)
  const gap = hasGap(queue.copies) && ({ hasGap: true } as const)
  const offers = queue.next
    .filter(([, { unhealthy }], at) => at < count || (at < TURNS_MAX && unhealthy !== undefined && isConfirmed(state)))
    .map(([id, { name }]) => put(keysOf(lane.directory).turn(id), { round, name, isTaken: false, ...gap }))
  if (offers.length === 0) return undefined
  return together([
    withState(lane, { ...state, rollCall: undefined }, offers),
    ...others.map((other) => asSeen(other, [])),
  ])
}

/** Also one that no lead has written down yet. A copy that stops in order gives its turn back first. */
export function failureIn({ state, reports, turns }: Lane): Failure | undefined {
  if (state === undefined || state.failure !== undefined || isConfirmed(state)) return state?.failure
  const lost = [...turns].find(([id, { round, isTaken }]) => isTaken && round === state.round && !reports.has(id))
  return lost && { copy: lost[1].name, reason: lost[1].passed === undefined ? VANISHED : VANISHED_LATER }
}

export type Refusal = Failure & { readonly version: Version }

/** What a copy of this lane itself has refused. Of several versions that build on each other, the first is to blame. */
export function refusalIn(lane: Lane): Refusal | undefined {
  const { state } = lane
  const [last, first] = [failureIn(lane), state?.earlier].filter((one) => one !== undefined && one.lane === undefined)
  return state && last && { ...last, version: (first ?? last).version ?? state.target }
}

/** The ids of the versions that a lane keeps in the store. */
export function versionsOf(lane: Lane): readonly string[] {
  return [
    ...new Set(
      [lane.state?.good, lane.state?.target, refusalIn(lane)?.version].flatMap((version) => version?.id ?? []),
    ),
  ]
}

/** Whether a version is on trial, and will come to a verdict without anybody's help. */
export function isUnderWay(lane: Lane, others: readonly Lane[]): boolean {
  const { state, reports } = lane
  if (state === undefined || isConfirmed(state) || failureIn(lane) !== undefined || [...reports.values()].every(isSick))
    return false
  return [lane, ...others].some((one) => busyCount(one) > 0) || !queueOf(lane, state, others).lacksCapacity
}

export type CopyStep =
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

/**
 * A copy needs to see only the state and its own turn.
 * @param report What it knows of itself, which may be more than the store does. @param isOnTrial It runs what its group has not confirmed.
 */
export function copyStep(lane: Lane, id: string, report: Report, isOnTrial = false): CopyStep | undefined {
  const { state } = lane
  if (state === undefined) return undefined
  const { name, runs, trying, refused } = report
  if (refused !== undefined && isOpen(state, refused.round)) {
    const failure = { copy: name, reason: refused.reason, judge: refused.isInTrial === true ? id : undefined }
    return { kind: 'write', report, decision: withState(lane, { ...state, failure }) }
  }
  if (trying !== undefined && trying !== NO_ROUND && !isOpen(state, trying)) return { kind: 'abort' }
  const turn = lane.turns.get(id)
  if (!isOpen(state, turn?.round ?? state.round)) return undefined
  const key = keysOf(lane.directory).turn(id)
  const compared = turn && { prevValue: JSON.stringify(turn) }
  const write = (change: Write) =>
    ({ kind: 'write', report, decision: asSeen(lane, [{ ...change, ...compared }]) }) as const
  // Whoever runs an unconfirmed target holds a turn, so that its death is noticed.
  if (
    runs === state.target.id &&
    !isConfirmed(state) &&
    (turn !== undefined || (isOnTrial && state.earlier === undefined))
  ) {
    const passed = trying === undefined ? (state.rollCall ?? turn?.passed ?? 0) : undefined
    if (turn?.isTaken === true && turn.passed === passed) return undefined
    return write(put(key, { round: state.round, name, isTaken: true, passed }))
  }
  if (turn === undefined || trying !== undefined || (turn.passed !== undefined && isConfirmed(state))) return undefined
  if (runs === state.target.id || turn.isTaken) return write({ action: 'delete', key })
  return {
    ...write(put(key, { ...turn, isTaken: true })),
    report: { ...report, trying: turn.round, refused: undefined },
    version: state.target.id,
    hasGap: turn.hasGap,
  }
}

export function together(decisions: readonly Decision[]): Decision {
  return {
    conditions: decisions.flatMap(({ conditions }) => conditions),
    changes: decisions.flatMap(({ changes }) => changes),
  }
}

export function withState(lane: Lane, state: State, more: readonly Write[] = []): Decision {
  return asSeen(lane, [put(keysOf(lane.directory).state, state), ...more])
}

export function asSeen({ directory, stateIndex }: Lane, changes: readonly Write[]): Decision {
  const key = keysOf(directory).state
  return { conditions: [stateIndex === 0 ? { key, prevExist: false } : { key, prevIndex: stateIndex }], changes }
}

function isOpen(state: State, round: number): boolean {
  return state.round === round && state.failure === undefined
}

function put(key: string, record: State | Turn): Write & { readonly action: 'set' } {
  return { action: 'set', key, value: JSON.stringify(record), ttl: KEPT_SECONDS }
}
