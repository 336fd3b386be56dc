/**
 * Computes how many participants (agents) of a rollout may be taken out of traffic at once. A participant's report has `trying` set while
 * it is being updated.
 */
import type { ParticipantReport } from './records.ts'

/** Participants under `muster env` and `muster render` report no `traffic`. They count as serving while they are healthy. */
export function isServing({ traffic, unhealthy, trying }: ParticipantReport): boolean {
  return traffic?.isServing !== false && unhealthy === undefined && trying === undefined
}

/**
 * The number of participants that must keep serving. The highest `--min-healthy` applies. A single participant must be updated at some
 * point, so its minimum is 0.
 */
export function minServing(participants: readonly ParticipantReport[]): number {
  if (participants.length === 1) return 0
  return participants.reduce((highest, { traffic }) => {
    const min = Number(traffic?.minHealthy) || 0
    return Math.max(highest, min > 0 && min < 1 ? Math.max(1, Math.floor(min * participants.length)) : min)
  }, 0)
}

/**
 * Returns the waiting participants that may all be updated at once. Participants that serve no traffic come first, because updating them
 * costs no capacity.
 */
export function safeToUpdate<Id>(
  waiting: readonly (readonly [Id, ParticipantReport])[],
  participants: readonly ParticipantReport[],
): readonly (readonly [Id, ParticipantReport])[] {
  const spare = Math.max(0, participants.filter(isServing).length - minServing(participants))
  return [
    ...waiting.filter(([, one]) => !isServing(one)),
    ...waiting.filter(([, one]) => isServing(one)).slice(0, spare),
  ]
}

/** Whether an update leaves the service without any running instance for a moment. */
export function causesDowntime(participants: readonly ParticipantReport[]): boolean {
  return participants.length === 1 && participants[0]?.traffic?.restarts === true
}

export const DOWNTIME_WARNING = 'there is only one copy, so there will be a gap while it restarts'
