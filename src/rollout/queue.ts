/**
 * Chooses the participants (agents) of a rollout to update next, starting with the canary. A cohort consists of the participants that
 * follow the same paths.
 *
 * Only a participant that worked before can show that a change is bad, so unhealthy participants neither become the canary nor delay the
 * others.
 */
import { safeToUpdate } from './capacity.ts'
import { type Cohort, isConfirmed, type ParticipantReport, type RolloutState } from './records.ts'

type Candidate = readonly [id: string, report: ParticipantReport]

export interface UpdateQueue {
  /** All participants of the group that have started. */
  readonly participants: readonly ParticipantReport[]
  /** The cohort's participants that may get an update slot now, in order. Until the canary has passed, the first of them is the canary. */
  readonly next: readonly Candidate[]
  /** The target works on at least one participant, or an operator has accepted it. */
  readonly hasCanaryPassed: boolean
  /** The target works on all healthy participants. */
  readonly isComplete: boolean
  /**
   * The target contains a refused change, and has not passed any trial since. Of the healthy participants, only the one that refused it
   * (stored as `judge`) may try it.
   */
  readonly hasRefusedChange: boolean
  /** No program of the cohort works. */
  readonly isAllDown: boolean
  /** Healthy participants are waiting, but none can be taken out of traffic. */
  readonly lacksCapacity: boolean
  readonly hasStartingParticipant: boolean
}

export function isUnhealthy({ unhealthy, problem }: ParticipantReport): boolean {
  return unhealthy !== undefined || problem !== undefined
}

export function isHealthy(report: ParticipantReport): boolean {
  return report.runs !== undefined && report.isStarting !== true && !isUnhealthy(report)
}

export function queueOf(cohort: Cohort, state: RolloutState, others: readonly Cohort[]): UpdateQueue {
  const { target, earlier, isAccepted = false } = state
  const cohortParticipants = startedParticipants(cohort)
  const participants = [cohort, ...others].flatMap(startedParticipants).map(([, report]) => report)
  const waiting = cohortParticipants.filter(([, { runs }]) => runs !== target.id)
  // `hasMissed`: a slot was offered to a dead participant. If participants keep dying, the one that reported last is the most likely to be
  // alive.
  if (state.hasMissed === true) waiting.reverse()
  else waiting.sort(([, a], [, b]) => byName(a, b))
  const hasRefusedChange =
    earlier !== undefined && [...cohort.slots.values()].every(({ passed }) => passed === undefined)
  const isAllDown = areAllDown(cohortParticipants.map(([, report]) => report))
  const healthy = waiting.filter(([id, report]) => isHealthy(report) && (!hasRefusedChange || id === earlier?.judge))
  const unhealthy = waiting.filter(
    ([, report]) =>
      isUnhealthy(report) && (isConfirmed(state) || report.abstains !== target.id) && (!hasRefusedChange || isAllDown),
  )
  const hasSpareCapacity = safeToUpdate(healthy, participants).length > 0
  // Unhealthy participants try a change only when no healthy one can, in case the change is their fix.
  const eligible = isConfirmed(state) ? [...unhealthy, ...healthy] : hasSpareCapacity ? healthy : unhealthy
  const hasCanaryPassed =
    isAccepted ||
    (!hasRefusedChange && cohortParticipants.some(([, report]) => report.runs === target.id && isHealthy(report)))
  // In a crash loop, most participants that have reported a failure are dead by now.
  const starting = waiting.filter(
    ([, one]) => one.isStarting === true && !isUnhealthy(one) && one.abstains !== target.id,
  )
  return {
    participants,
    next: isAccepted
      ? waiting
      : [...(isAllDown && state.hasMissed ? starting : []), ...safeToUpdate(eligible, participants)],
    hasCanaryPassed,
    isComplete: hasCanaryPassed && healthy.length === 0,
    hasRefusedChange,
    isAllDown,
    lacksCapacity: !isAccepted && healthy.length > 0 && !hasSpareCapacity,
    hasStartingParticipant: waiting.some(([, { isStarting }]) => isStarting),
  }
}

/** Counts the participants that are being updated, are rolling back, or are about to stop the round. */
export function busyCount({ state, reports, slots }: Cohort): number {
  return [...reports].filter(
    ([id, { trying, refused }]) =>
      trying !== undefined ||
      (slots.has(id) && slots.get(id)?.passed === undefined) ||
      (refused !== undefined && refused.round === state?.round && state.failure === undefined),
  ).length
}

export function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return Number(a.name > b.name) - Number(a.name < b.name)
}

/** In a crash loop some participants are always starting. So starting participants count as down once a majority has failed. */
function areAllDown(participants: readonly ParticipantReport[]): boolean {
  const rest = participants.filter(({ unhealthy }) => unhealthy === undefined)
  return 2 * rest.length < participants.length && rest.every(({ isStarting }) => isStarting)
}

function startedParticipants({ reports }: Cohort): readonly Candidate[] {
  return [...reports].filter(([, { runs }]) => runs !== undefined)
}
