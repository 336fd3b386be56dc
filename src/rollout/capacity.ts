/** Computes how many participants of a rollout group may be taken out of traffic at once. */
import type { Cohort, ParticipantReport } from './records.ts'

export const DOWNTIME_WARNING = 'there is only one copy, so there will be a gap while it restarts'

export type Candidate = readonly [id: string, report: ParticipantReport]

export interface Capacity {
  /** The participants that have started, and have answered the last roll call. */
  readonly present: readonly ParticipantReport[]
  /** The size of the group, including participants that have just left. */
  readonly size: number
  readonly serving: number
  /** How many must keep serving. The highest `--min-healthy` applies. A group of one must be updated at some point, so its minimum is 0. */
  readonly minimum: number
}

/** The report of a killed participant remains until its TTL expires, so only a roll call shows that it is alive. */
export function isPresent({ state }: Cohort, { heard = state?.rollCall }: ParticipantReport): boolean {
  return heard === state?.rollCall
}

/** Participants under `muster env` and `muster render` report no `traffic`. They get traffic while they are healthy. */
export function getsTraffic({ traffic, unhealthy }: ParticipantReport): boolean {
  return traffic?.mayBeServing ?? traffic?.isServing ?? unhealthy === undefined
}

export function startedParticipants({ reports }: Cohort): readonly Candidate[] {
  return [...reports].filter(([, { runs }]) => runs !== undefined)
}

export function capacityOf(cohorts: readonly Cohort[], counts = isPresent): Capacity {
  const members = cohorts.flatMap((cohort) =>
    startedParticipants(cohort)
      .filter(([, report]) => counts(cohort, report))
      .map(([id, report]) => ({ report, isChosen: cohort.slots.get(id)?.phase === 'offered' })),
  )
  const present = members.map(({ report }) => report)
  const size = Math.max(present.length, ...cohorts.map((cohort) => cohort.size))
  const minimum = present.reduce((highest, { traffic }) => {
    const min = Number(traffic?.minHealthy) || 0
    return Math.max(highest, min > 0 && min < 1 ? Math.max(1, Math.floor(min * size)) : min)
  }, 0)
  const serving = members.filter(({ report, isChosen }) => !isChosen && isDependable(report)).length
  return { present, size, serving, minimum: size === 1 ? 0 : minimum }
}

/** Returns the candidates that may all be stopped at once. Those without traffic come first, because they cost no capacity. */
export function safeToUpdate(candidates: readonly Candidate[], { serving, minimum }: Capacity): readonly Candidate[] {
  const spare = minimum === 0 ? candidates.length : Math.max(0, serving - minimum)
  return [
    ...candidates.filter(([, one]) => !getsTraffic(one)),
    ...candidates.filter(([, one]) => getsTraffic(one)).slice(0, spare),
  ]
}

/** Whether an update leaves the service without any running instance for a moment. */
export function causesDowntime({ size, present }: Capacity): boolean {
  return size === 1 && present[0]?.traffic?.restarts === true
}

function isDependable({ traffic, unhealthy, trying, isProtected }: ParticipantReport): boolean {
  return traffic?.isServing !== false && (unhealthy ?? trying ?? isProtected) === undefined
}
