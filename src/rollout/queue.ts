/**
 * Chooses the participants of a cohort to update next, starting with the canary.
 *
 * Only a participant that worked before can show that a change is bad, so unhealthy participants neither become the canary nor delay the
 * others.
 */
import { type Candidate, type Capacity, capacityOf, isPresent, safeToUpdate, startedParticipants } from './capacity.ts'
import { failureIn } from './failure.ts'
import { type Cohort, isConfirmed, isRoundActive, type ParticipantReport, type RolloutState } from './records.ts'

export interface UpdateQueue {
  readonly capacity: Capacity
  /** The participants that may get an update slot now, in order. Until the canary has passed, the first of them is the canary. */
  readonly next: readonly Candidate[]
  /** The target works on at least one participant, or an operator has accepted it. */
  readonly hasCanaryPassed: boolean
  /** The target works on all healthy participants. */
  readonly isComplete: boolean
  /** A participant is left that may try the target, now or later. */
  readonly hasCandidate: boolean
  /** No program of the cohort works. */
  readonly isAllDown: boolean
  /** Healthy participants are waiting, but none can be taken out of traffic. */
  readonly lacksCapacity: boolean
  readonly hasStartingParticipant: boolean
}

export function isUnhealthy({ unhealthy, problem }: Partial<ParticipantReport>): boolean {
  return unhealthy !== undefined || problem !== undefined
}

export function isHealthy(report: Partial<ParticipantReport>): boolean {
  return report.runs !== undefined && report.isStarting !== true && !isUnhealthy(report)
}

export function queueOf(cohort: Cohort, state: RolloutState, others: readonly Cohort[]): UpdateQueue {
  const { target, phase } = state
  const cohorts = [cohort, ...others]
  const capacity = capacityOf(cohorts)
  const started = startedParticipants(cohort)
  const waiting = started.filter(([, { runs }]) => runs !== target.id).sort(([, a], [, b]) => byName(a, b))
  const isAllDown = areAllDown(started.map(([, report]) => report))
  // Of the healthy participants, only the one that refused a change may be the first to try it again.
  const isSuspect = phase === 'retest' && [...cohort.slots.values()].every((slot) => slot.phase !== 'passed')
  const healthy = waiting.filter(([id, report]) => isHealthy(report) && (!isSuspect || id === state.earlier.judge))
  const unhealthy = waiting.filter(
    ([, report]) =>
      isUnhealthy(report) && (isConfirmed(state) || report.abstains !== target.id) && (!isSuspect || isAllDown),
  )
  const isShort = healthy.length > 0 && safeToUpdate(healthy, capacity).length === 0
  // A trial during an outage would prove nothing. Unhealthy participants try a change only when no healthy one can, in case it is their fix.
  const witnesses = isShort || state.outage === 'proven' ? [] : healthy
  const eligible = isConfirmed(state) || witnesses.length === 0 ? [...unhealthy, ...witnesses] : witnesses
  const isReady = ([, report]: Candidate): boolean => isPresent(cohort, report) && report.isProtected !== true
  const isAccepted = phase === 'accepted'
  const hasCanaryPassed = isAccepted || started.some(([, one]) => one.runs === target.id && isHealthy(one))
  return {
    capacity,
    next: isAccepted ? waiting.filter(isReady) : safeToUpdate(eligible.filter(isReady), capacity),
    hasCanaryPassed,
    isComplete: hasCanaryPassed && healthy.length === 0,
    hasCandidate: !isSuspect || healthy.length + unhealthy.length > 0,
    isAllDown,
    // While a roll call is being answered, the capacity only seems to be low.
    lacksCapacity:
      isShort &&
      !isAccepted &&
      safeToUpdate(
        healthy,
        capacityOf(cohorts, () => true),
      ).length === 0,
    hasStartingParticipant: waiting.some(([, { isStarting }]) => isStarting),
  }
}

/** Counts the participants that are being updated, are rolling back, or are about to stop the round. */
export function busyCount({ state, reports, slots }: Cohort): number {
  return [...reports].filter(
    ([id, { trying, refused }]) =>
      trying !== undefined ||
      (slots.has(id) && slots.get(id)?.phase !== 'passed') ||
      (refused !== undefined && isRoundActive(state, refused.round)),
  ).length
}

/** A participant has passed its trial, and then missed a roll call. If the version has killed it, that shows when its report expires. */
export function hasSilentHolder({ state, reports, slots }: Cohort): boolean {
  return [...slots].some(
    ([id, { phase, passed }]) => phase === 'passed' && passed !== state?.rollCall && reports.has(id),
  )
}

/** Whether a version is on trial, and will be confirmed or refused without an operator's help. */
export function isInProgress(cohort: Cohort, others: readonly Cohort[]): boolean {
  const { state, reports } = cohort
  if (state === undefined || isConfirmed(state) || failureIn(cohort) || [...reports.values()].every(isUnhealthy))
    return false
  return (
    [cohort, ...others].some((one) => busyCount(one) > 0 || hasSilentHolder(one)) ||
    !queueOf(cohort, state, others).lacksCapacity
  )
}

/**
 * Whether a participant that starts should try the newest version, which costs no capacity. One volunteer at a time is enough: the others
 * may all be starting after a reboot.
 *
 * It helps if no program works, or if the last good version keeps killing participants before they get a slot. A refused version is the last
 * resort, when they are killed even before their programs have started.
 */
export function needsVolunteer(cohorts: readonly Cohort[], newestId: string, isRefused: boolean): boolean {
  const reports = cohorts.flatMap((cohort) => [...cohort.reports.values()])
  if (reports.some((one) => one.runs === newestId && (one.isStale || !isHealthy(one)))) return false
  // A participant that was killed while it held a slot is evidence against the target, and not against the last good version.
  const killed = cohorts.flatMap(({ reports, slots }) =>
    [...reports].flatMap(([id, report]) => (report.isStale && !slots.has(id) ? report : [])),
  )
  const isDown = !reports.some(isHealthy)
  if (isRefused) return isDown && killed.some(({ isStarting }) => isStarting)
  return isDown || (killed.length > 1 && !cohorts.some(hasSilentHolder))
}

export function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return Number(a.name > b.name) - Number(a.name < b.name)
}

/** In a crash loop some participants are always starting. So starting participants count as down once a majority has failed. */
function areAllDown(participants: readonly ParticipantReport[]): boolean {
  const rest = participants.filter(({ unhealthy }) => unhealthy === undefined)
  return 2 * rest.length < participants.length && rest.every(({ isStarting }) => isStarting)
}
