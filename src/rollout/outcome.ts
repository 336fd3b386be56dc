/**
 * Determines the outcome of one change in one rollout group, for the deployment pipeline that made the change.
 *
 * A cohort consists of the participants (agents) of a group that follow the same paths. In a failure, the stored field `copy` names the
 * participant.
 */
import { failureIn, type RejectedVersion, rejectedVersionOf } from './failure.ts'
import { isHealthy, isUnhealthy } from './queue.ts'
import { type Cohort, isConfirmed, type RolloutFailure, SEEN_SENTINEL } from './records.ts'
import { NONE_HEALTHY, statusOf } from './status.ts'

/** The store indexes of the first and last write of a change. */
export interface IndexRange {
  readonly first: number
  readonly last: number
}

export type GroupOutcome =
  | { readonly kind: 'done' }
  | { readonly kind: 'noParticipants' }
  /** `failed`: a participant has refused this change. `blocked`: something else keeps the change from reaching the participants. */
  | { readonly kind: 'failed' | 'blocked'; readonly failure: RolloutFailure }

/**
 * Returns undefined while the rollout is still in progress.
 * @param cohorts The group's cohorts that follow the changed keys. @param range The change. If undefined, the cohorts' current targets are
 * evaluated.
 */
export function outcomeIn(cohorts: readonly Cohort[], range: IndexRange | undefined): GroupOutcome | undefined {
  const isBlamed = ({ version }: RejectedVersion, { first, last }: IndexRange): boolean => {
    const hasPassed = cohorts.some(({ state }) => (state?.good.index ?? 0) >= first)
    return (version.since ?? version.index) >= first && (!hasPassed || (version.change ?? version).index <= last)
  }
  const failure =
    range === undefined
      ? cohorts.map(failureIn).find(Boolean)
      : cohorts.map(rejectedVersionOf).find((one) => one && isBlamed(one, range))
  if (failure !== undefined) return { kind: 'failed', failure }
  const outcomes = cohorts
    .filter(({ reports }) => reports.size > 0)
    .map((cohort) => outcomeOf(cohort, range?.first ?? cohort.state?.target.index ?? 0))
  if (outcomes.length === 0) return { kind: 'noParticipants' }
  return outcomes.every((one) => one?.kind === 'done')
    ? { kind: 'done' }
    : outcomes.find((one) => one?.kind === 'blocked')
}

export function hasReadUpTo({ seenIndex, state }: Cohort, index: number): boolean {
  return Math.max(seenIndex, state?.target.index ?? 0) >= index
}

function outcomeOf(cohort: Cohort, first: number): GroupOutcome | undefined {
  const { state } = cohort
  const { failure } = statusOf(cohort) ?? {}
  if (state === undefined) return undefined
  if (failure !== undefined && cohort.seenIndex === SEEN_SENTINEL.full) return { kind: 'blocked', failure }
  if (!hasReadUpTo(cohort, first)) return undefined
  const { good, target } = state
  const participants = [...cohort.reports.values()].filter(({ runs }) => runs !== undefined)
  const isOnAllParticipants =
    (isConfirmed(state) || good.index >= first) &&
    participants.every(
      ({ runs, trying }) =>
        (runs === good.id || runs === target.id) &&
        (trying === undefined || (trying === state.round && !isConfirmed(state))),
    )
  const failing = participants.find(({ problem }) => problem !== undefined)
  if (isOnAllParticipants && failing !== undefined)
    return { kind: 'blocked', failure: { copy: failing.name, reason: failing.problem ?? '' } }
  if (isOnAllParticipants && participants.some(isHealthy)) return { kind: 'done' }
  if (failure !== undefined) return { kind: 'blocked', failure }
  const tried = participants.find(({ runs, abstains }) => runs === target.id || abstains === target.id)
  if (tried === undefined || !participants.every(isUnhealthy)) return undefined
  return {
    kind: 'blocked',
    failure: { copy: tried.name, reason: `${NONE_HEALTHY}: ${tried.problem ?? tried.unhealthy}` },
  }
}
