/**
 * The status of a cohort (the participants of a rollout group that follow the same paths), as `muster rollout status` and the console show
 * it. Their output calls a participant a "copy".
 */
import { causesDowntime, DOWNTIME_WARNING } from './capacity.ts'
import { failureIn } from './failure.ts'
import { busyCount, byName, isUnhealthy, queueOf } from './queue.ts'
import {
  type Cohort,
  groupOf,
  isConfirmed,
  otherCohorts,
  type ParticipantReport,
  type RolloutFailure,
  type RolloutState,
  SEEN_SENTINEL,
  UNTESTED,
  type Version,
} from './records.ts'

const SHORT_ID_CHARS = 8
const STORE_FULL_REASON = 'the store is full; the rollout goes on when it has room'
const BEHIND_WARNING = 'the keys have changed since, and their rollout has not begun'
const OUTAGE_WARNING = 'copies fail with the last good version too, so the rollout pauses'
export const NONE_HEALTHY = 'no copy is healthy'
export const UNCHECKED_WARNING =
  'nothing checks the reload, so a bad change would reach all copies: give --check, or a check_cmd'

export interface ParticipantStatus {
  readonly name: string
  /** The id of the version that the participant runs, or ran before its trial. */
  readonly version: string | undefined
  readonly state: 'starting' | 'up to date' | 'waiting' | 'trying' | 'held back' | 'refused' | 'failing' | 'unhealthy'
  readonly reason?: string
}

export interface RolloutStatus {
  readonly group: string
  readonly paths: readonly string[]
  readonly phase: 'done' | 'rolling' | 'stopped'
  readonly target: Version
  /** The last version that reached all healthy participants. */
  readonly good: Version
  readonly failure: RolloutFailure | undefined
  /** The number of participants that run the target. */
  readonly updated: number
  /** The status of each participant. The manual calls participants "copies". */
  readonly copies: readonly ParticipantStatus[]
  /** Why the rollout is waiting, or a warning that it interrupts the service. */
  readonly warning?: string
}

/** Returns undefined if the cohort has no state. @param others The other cohorts of its group. */
export function statusOf(cohort: Cohort, others: readonly Cohort[] = []): RolloutStatus | undefined {
  if (cohort.state === undefined) return undefined
  const coordinator = cohort.reports.get(cohort.coordinatorId ?? '')
  const found =
    failureIn(cohort) ??
    (cohort.seenIndex === SEEN_SENTINEL.full && coordinator
      ? { copy: coordinator.name, reason: STORE_FULL_REASON }
      : undefined)
  const { state } = cohort
  const { paths, target, good } = state
  const failure = found && { copy: found.copy, reason: found.reason }
  const reports = [...cohort.reports.values()]
  const participantStatuses = reports
    // A participant that crashes leaves a last report for a second. It must not show as an unhealthy copy beside its successor.
    .filter(({ isStale, unhealthy }) => !isStale || unhealthy === undefined)
    .map((report) => participantStatus(report, state, failure !== undefined))
    .sort(byName)
  const isAllUpdated =
    isConfirmed(state) &&
    reports.every(({ runs, trying, problem }) => runs === target.id && (trying ?? problem) === undefined)
  const isBehind = cohort.seenIndex < 0
  const warning =
    failure !== undefined ? undefined : isAllUpdated && isBehind ? BEHIND_WARNING : warningFor(cohort, state, others)
  return {
    group: groupOf(cohort),
    paths,
    phase: failure !== undefined ? 'stopped' : isAllUpdated && !isBehind ? 'done' : 'rolling',
    target,
    good,
    failure,
    updated: participantStatuses.filter(({ state }) => state === 'up to date').length,
    copies: participantStatuses,
    ...(warning !== undefined && { warning }),
  }
}

/**
 * The statuses of the cohorts that have participants. If a group has none, its stopped cohorts are shown, because the change may have
 * killed the only participant.
 */
export function statusesOf(cohorts: readonly Cohort[]): readonly RolloutStatus[] {
  return cohorts.flatMap((cohort) => {
    const others = otherCohorts(cohort, cohorts)
    const isShown =
      cohort.reports.size > 0 || (failureIn(cohort) !== undefined && others.every(({ reports }) => reports.size === 0))
    return (isShown && statusOf(cohort, others)) || []
  })
}

/** The phase, unless it would reassure wrongly: a rollout is done even if the copies that have its version are unhealthy. */
export function conditionOf({
  phase,
  updated,
  copies,
}: RolloutStatus): RolloutStatus['phase'] | 'degraded' | 'unhealthy' {
  if (phase !== 'done') return phase
  if (updated === 0) return 'unhealthy'
  return updated < copies.length ? 'degraded' : 'done'
}

export function shortId(id: string): string {
  return id.slice(0, SHORT_ID_CHARS)
}

export function progressText({ updated, copies: participantStatuses, target, warning }: RolloutStatus): string {
  const text = `version ${shortId(target.id)} runs on ${updated} of ${participantStatuses.length} ${participantStatuses.length === 1 ? 'copy' : 'copies'}`
  return warning === undefined ? text : `${text}; ${warning}`
}

function warningFor(cohort: Cohort, state: RolloutState, others: readonly Cohort[]): string | undefined {
  const own = [...cohort.reports.values()]
  if (own.every(({ runs = state.target.id }) => runs === state.target.id)) return undefined
  if (own.every(isUnhealthy)) return NONE_HEALTHY
  if (state.outage === 'proven') return OUTAGE_WARNING
  const { capacity, lacksCapacity } = queueOf(cohort, state, others)
  if (causesDowntime(capacity)) return DOWNTIME_WARNING
  const absence = capacity.size > capacity.present.length ? '; copies that have left count for about two minutes' : ''
  if (lacksCapacity && [cohort, ...others].every((one) => busyCount(one) === 0))
    return `waiting for more healthy copies: ${capacity.serving} serving, and --min-healthy keeps ${capacity.minimum}${absence}`
  return own.some(({ isUnchecked }) => isUnchecked) ? UNCHECKED_WARNING : undefined
}

function participantStatus(
  { name, runs, trying, refused, problem, unhealthy }: ParticipantReport,
  state: RolloutState,
  isStopped: boolean,
): ParticipantStatus {
  const version = runs?.split(UNTESTED)[0]
  if (refused?.round === state.round) return { name, version, state: 'refused', reason: refused.reason }
  if (trying !== undefined) return { name, version, state: 'trying' }
  if (version === undefined) return { name, version, state: 'starting' }
  if (problem !== undefined) return { name, version, state: 'failing', reason: problem }
  if (unhealthy !== undefined) return { name, version, state: 'unhealthy', reason: unhealthy }
  if (runs === state.target.id) return { name, version, state: 'up to date' }
  return { name, version, state: isStopped ? 'held back' : 'waiting' }
}
