/** Finds out why the rollout of a cohort has stopped, and which version is to blame. */
import { type Cohort, isConfirmed, type RolloutFailure, type Version } from './records.ts'

const LOST_DURING_TRIAL = 'it ended or lost the store during its turn'
const LOST_AFTER_TRIAL = 'it was killed or lost the store soon after its turn'

export type RejectedVersion = RolloutFailure & { readonly version: Version }

/**
 * The failure of the current round, even if no coordinator has recorded it yet. A taken slot without a report counts as a failure, because
 * a participant that shuts down gracefully releases its slot first.
 */
export function failureIn({ state, reports, slots }: Cohort): RolloutFailure | undefined {
  if (state === undefined || state.phase === 'stopped' || isConfirmed(state)) return state?.failure
  const [, lost] = [...slots].find(([id, one]) => one.isTaken && one.round === state.round && !reports.has(id)) ?? []
  return lost && { copy: lost.name, reason: lost.phase === 'taken' ? LOST_DURING_TRIAL : LOST_AFTER_TRIAL }
}

/**
 * The version that a participant of this cohort has refused, ignoring failures inherited from other cohorts. If several refused versions
 * build on each other, the first is blamed.
 */
export function rejectedVersionOf(cohort: Cohort): RejectedVersion | undefined {
  const { state } = cohort
  const [last, first] = [failureIn(cohort), state?.earlier].filter((one) => one !== undefined && one.lane === undefined)
  return state && last && { ...last, version: (first ?? last).version ?? state.target }
}

/** The ids of the versions that a cohort keeps in the store. */
export function versionsOf(cohort: Cohort): readonly string[] {
  const versions = [cohort.state?.good, cohort.state?.target, rejectedVersionOf(cohort)?.version]
  return [...new Set(versions.flatMap((version) => version?.id ?? []))]
}
