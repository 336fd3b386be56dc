/** What has become of one change in one group, for the pipeline that made it. */
import { failureIn, type Refusal, refusalIn } from './decide.ts'
import { isHealthy, isSick } from './queue.ts'
import { type Failure, isConfirmed, type Lane, SEEN } from './records.ts'
import { NONE_HEALTHY, statusOf } from './status.ts'

/** The store indexes of its first and last key. */
export interface Span {
  readonly first: number
  readonly last: number
}

export type GroupOutcome =
  | { readonly kind: 'done' }
  | { readonly kind: 'deserted' }
  /** `failed`: a copy has refused this change. `blocked`: something else keeps it from the copies. */
  | { readonly kind: 'failed' | 'blocked'; readonly failure: Failure }

/**
 * Undefined: it is on its way.
 * @param lanes Those of the group that follow the changed keys. @param span Undefined: their targets are meant.
 */
export function outcomeIn(lanes: readonly Lane[], span: Span | undefined): GroupOutcome | undefined {
  const isBlamed = ({ version }: Refusal, { first, last }: Span): boolean => {
    const hasPassed = lanes.some(({ state }) => (state?.good.index ?? 0) >= first)
    return (version.since ?? version.index) >= first && (!hasPassed || (version.change ?? version).index <= last)
  }
  const failure =
    span === undefined
      ? lanes.map(failureIn).find(Boolean)
      : lanes.map(refusalIn).find((one) => one && isBlamed(one, span))
  if (failure !== undefined) return { kind: 'failed', failure }
  const outcomes = lanes
    .filter(({ reports }) => reports.size > 0)
    .map((lane) => outcomeOf(lane, span?.first ?? lane.state?.target.index ?? 0))
  if (outcomes.length === 0) return { kind: 'deserted' }
  return outcomes.every((one) => one?.kind === 'done')
    ? { kind: 'done' }
    : outcomes.find((one) => one?.kind === 'blocked')
}

export function hasSeen({ seen, state }: Lane, index: number): boolean {
  return Math.max(seen, state?.target.index ?? 0) >= index
}

function outcomeOf(lane: Lane, first: number): GroupOutcome | undefined {
  const { state } = lane
  const { failure } = statusOf(lane) ?? {}
  if (state === undefined) return undefined
  if (failure !== undefined && lane.seen === SEEN.full) return { kind: 'blocked', failure }
  if (!hasSeen(lane, first)) return undefined
  const { good, target } = state
  const copies = [...lane.reports.values()].filter(({ runs }) => runs !== undefined)
  const isEverywhere =
    (isConfirmed(state) || good.index >= first) &&
    copies.every(
      ({ runs, trying }) =>
        (runs === good.id || runs === target.id) &&
        (trying === undefined || (trying === state.round && !isConfirmed(state))),
    )
  const failing = copies.find(({ problem }) => problem !== undefined)
  if (isEverywhere && failing !== undefined)
    return { kind: 'blocked', failure: { copy: failing.name, reason: failing.problem ?? '' } }
  if (isEverywhere && copies.some(isHealthy)) return { kind: 'done' }
  if (failure !== undefined) return { kind: 'blocked', failure }
  const tried = copies.find(({ runs, abstains }) => runs === target.id || abstains === target.id)
  if (tried === undefined || !copies.every(isSick)) return undefined
  return {
    kind: 'blocked',
    failure: { copy: tried.name, reason: `${NONE_HEALTHY}: ${tried.problem ?? tried.unhealthy}` },
  }
}
