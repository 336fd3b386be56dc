/**
 * Decides the next transaction of a rollout from a view of its cohort: the participants (agents) of a group that follow the same paths. A
 * round is one attempt to bring the target version to all of them.
 *
 * The view may be stale, and two participants may both believe that they are the coordinator. So each transaction is conditional on the
 * `state` key being unchanged, and every decision of a coordinator writes that key.
 *
 * Some stored fields have older names: `copy` is the participant that failed, `lane` another cohort in which it failed, `judge` the
 * participant that must retest the change, `earlier` the failure of an earlier round, `rollCall` the id of a liveness check, and
 * `hasMissed` records a slot offered to a dead participant.
 */

import { causesDowntime } from './capacity.ts'
import { busyCount, isUnhealthy, queueOf, type UpdateQueue } from './queue.ts'
import {
  type Cohort,
  cohortKeysOf,
  isConfirmed,
  NO_ROUND,
  type ParticipantReport,
  RECORD_TTL_SECONDS,
  type RolloutFailure,
  type RolloutState,
  type UpdateSlot,
  type Version,
} from './records.ts'

/** The most update slots that are offered at once, whatever the batch size. One transaction offers them all. */
const SLOTS_MAX = 2000
const LOST_DURING_TRIAL = 'it ended or lost the store during its turn'
const LOST_AFTER_TRIAL = 'it was killed or lost the store soon after its turn'

export type RolloutWrite =
  | {
      readonly action: 'set'
      readonly key: string
      readonly value: string
      readonly ttl: number
      readonly prevValue?: string
    }
  | { readonly action: 'delete'; readonly key: string; readonly prevValue?: string }

export interface RolloutTxn {
  readonly conditions: readonly { readonly key: string; readonly prevIndex?: number; readonly prevExist?: false }[]
  readonly changes: readonly RolloutWrite[]
}

/** Whether a version that the coordinator has read needs a new round. A version older than the target does not. */
export function isNewerThanTarget({ state, stateIndex }: Cohort, { id, index }: Version): boolean {
  if (state === undefined) return true
  // A target index above the state's own index comes from another cluster, from which the keys were copied.
  return id !== state.target.id && (index > state.target.index || state.target.index > stateIndex)
}

/** Starts a new round, which invalidates the update slots of the previous round. */
export function beginRound(
  cohort: Cohort,
  { paths, live, good, target }: Omit<RolloutState, 'round'>,
  extra: Partial<RolloutState> = {},
): RolloutTxn {
  return writeState(cohort, { paths, live, good, target, round: nextRound(cohort, target), ...extra })
}

/** Starts a new round for the same target. It clears the refusal, but records in `since` that an earlier change is the first suspect. */
export function retryRound(cohort: Cohort, state: RolloutState): RolloutTxn {
  const first = state.earlier?.version
  return beginRound(
    cohort,
    first === undefined ? state : { ...state, target: { ...state.target, since: first.since ?? first.index } },
  )
}

export function nextRound({ stateIndex, state }: Cohort, target: Version): number {
  return Math.max(stateIndex, target.index, state?.round ?? 0) + 1
}

export interface CoordinatorContext {
  /** The other cohorts of the group. */
  readonly others?: readonly Cohort[]
  /** A failure in another cohort, caused by a change that the target also contains. */
  readonly inherited?: RolloutFailure | undefined
  /** The round has only just begun, so it still waits for participants that are starting. */
  readonly inGracePeriod?: boolean
}

/**
 * Returns the coordinator's next transaction, if any. @param batchFraction The fraction of all participants that may be updated at once,
 * from 0 to 1.
 */
export function coordinatorStep(
  cohort: Cohort,
  batchFraction: number,
  { others = [], inherited, inGracePeriod }: CoordinatorContext = {},
): RolloutTxn | undefined {
  const { state, slots } = cohort
  if (state === undefined) return undefined
  const failure = failureIn(cohort) ?? (state.earlier === undefined ? inherited : undefined)
  if (failure !== state.failure) return writeState(cohort, { ...state, failure })
  const withdrawal = withdrawSlots(cohort, state)
  if (withdrawal !== undefined || busyCount(cohort) > 0) return withdrawal
  const queue = queueOf(cohort, state, others)
  if (failure?.lane !== undefined && inherited === undefined) return beginRound(cohort, state)
  if (failure !== undefined) {
    // If no program works, a refused version can do no more harm, and may be the fix.
    const earlier = { ...(rejectedVersionOf(cohort) ?? failure), judge: undefined }
    return queue.isAllDown && queue.next.length > 0
      ? beginRound(cohort, state, { earlier, hasMissed: state.hasMissed })
      : undefined
  }
  if (queue.hasRefusedChange && queue.next.length === 0) return writeState(cohort, { ...state, failure: state.earlier })
  // The report of a killed participant remains until its TTL expires. So the rollout waits until every participant that has passed its
  // trial has responded to a liveness check (`rollCall`).
  if (slots.size > 0 && state.rollCall === undefined)
    return writeState(cohort, { ...state, rollCall: cohort.stateIndex })
  if ([...slots.values()].some(({ passed }) => passed !== state.rollCall)) return undefined
  if (inGracePeriod === true && queue.hasStartingParticipant && !queue.isAllDown) return undefined
  if (queue.isComplete && !isConfirmed(state))
    return writeState(cohort, { ...state, good: state.target, earlier: undefined })
  return offerSlots(cohort, state, queue, others, batchFraction)
}

function withdrawSlots(cohort: Cohort, state: RolloutState): RolloutTxn | undefined {
  const { reports, slots, directory } = cohort
  const obsolete = [...slots].filter(
    ([id, { round, passed }]) =>
      !isRoundActive(state, round) || !reports.has(id) || (passed !== undefined && isConfirmed(state)),
  )
  if (obsolete.length === 0) return undefined
  // The deletes are conditional, because a participant that seemed gone may have taken its slot since.
  const deletes = obsolete.slice(0, SLOTS_MAX).map(
    ([id, slot]): RolloutWrite => ({
      action: 'delete',
      key: cohortKeysOf(directory).slot(id),
      prevValue: JSON.stringify(slot),
    }),
  )
  return writeState(cohort, obsolete.some(([id]) => !reports.has(id)) ? { ...state, hasMissed: true } : state, deletes)
}

/**
 * Offers one slot to the canary, or a batch of slots once the canary has passed. The cohorts of a group share one batch size, so the
 * transaction also requires the states of the other cohorts to be unchanged.
 */
function offerSlots(
  cohort: Cohort,
  state: RolloutState,
  queue: UpdateQueue,
  others: readonly Cohort[],
  batchFraction: number,
): RolloutTxn | undefined {
  const { round, target } = state
  const isCanaryDone =
    queue.hasCanaryPassed || others.some((other) => (other.state?.good.index ?? 0) >= (target.change ?? target).index)
  const hasCanaryElsewhere = others.some(({ slots, reports }) => [...slots.keys()].some((id) => reports.has(id)))
  if (!isCanaryDone && hasCanaryElsewhere && !queue.isAllDown) return undefined
  const budget = others.reduce(
    (left, other) => left - busyCount(other),
    Math.max(1, Math.floor(batchFraction * queue.participants.length)),
  )
  const count = Math.min(budget, queue.hasCanaryPassed ? SLOTS_MAX : 1)
  const downtimeFlag = causesDowntime(queue.participants) && ({ hasGap: true } as const)
  const offers = queue.next
    .filter(([, { unhealthy }], at) => at < count || (at < SLOTS_MAX && unhealthy !== undefined && isConfirmed(state)))
    .map(([id, { name }]) =>
      put(cohortKeysOf(cohort.directory).slot(id), { round, name, isTaken: false, ...downtimeFlag }),
    )
  if (offers.length === 0) return undefined
  return combineTxns([
    writeState(cohort, { ...state, rollCall: undefined }, offers),
    ...others.map((other) => ifStateUnchanged(other, [])),
  ])
}

/**
 * The failure of the current round, even if no coordinator has recorded it yet. A taken slot without a report counts as a failure, because
 * a participant that shuts down gracefully releases its slot first.
 */
export function failureIn({ state, reports, slots }: Cohort): RolloutFailure | undefined {
  if (state === undefined || state.failure !== undefined || isConfirmed(state)) return state?.failure
  const lost = [...slots].find(([id, { round, isTaken }]) => isTaken && round === state.round && !reports.has(id))
  return lost && { copy: lost[1].name, reason: lost[1].passed === undefined ? LOST_DURING_TRIAL : LOST_AFTER_TRIAL }
}

export type RejectedVersion = RolloutFailure & { readonly version: Version }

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
  return [
    ...new Set(
      [cohort.state?.good, cohort.state?.target, rejectedVersionOf(cohort)?.version].flatMap(
        (version) => version?.id ?? [],
      ),
    ),
  ]
}

/** Whether a version is on trial, and will be confirmed or refused without an operator's help. */
export function isInProgress(cohort: Cohort, others: readonly Cohort[]): boolean {
  const { state, reports } = cohort
  if (
    state === undefined ||
    isConfirmed(state) ||
    failureIn(cohort) !== undefined ||
    [...reports.values()].every(isUnhealthy)
  )
    return false
  return [cohort, ...others].some((one) => busyCount(one) > 0) || !queueOf(cohort, state, others).lacksCapacity
}

export type ParticipantStep =
  /** The round of the participant's trial has ended, so it must roll back. */
  | { readonly kind: 'abort' }
  /** Write the transaction and the report together. If that succeeds and `version` is set, try that version. */
  | {
      readonly kind: 'write'
      readonly txn: RolloutTxn
      readonly report: ParticipantReport
      readonly version?: string
      /** The restart causes downtime, because no other participant serves meanwhile. */
      readonly hasGap?: true | undefined
    }

/**
 * Returns a participant's next step. It needs only the state and the participant's own slot.
 * @param report The participant's current report, which may be newer than the stored one. @param isOnTrial The participant runs a version
 * that its group has not confirmed.
 */
export function participantStep(
  cohort: Cohort,
  id: string,
  report: ParticipantReport,
  isOnTrial = false,
): ParticipantStep | undefined {
  const { state } = cohort
  if (state === undefined) return undefined
  const { name, runs: runningVersion, trying, refused } = report
  if (refused !== undefined && isRoundActive(state, refused.round)) {
    const failure = { copy: name, reason: refused.reason, judge: refused.isInTrial === true ? id : undefined }
    return { kind: 'write', report, txn: writeState(cohort, { ...state, failure }) }
  }
  if (trying !== undefined && trying !== NO_ROUND && !isRoundActive(state, trying)) return { kind: 'abort' }
  const slot = cohort.slots.get(id)
  if (!isRoundActive(state, slot?.round ?? state.round)) return undefined
  const key = cohortKeysOf(cohort.directory).slot(id)
  const ifSlotUnchanged = slot && { prevValue: JSON.stringify(slot) }
  const write = (change: RolloutWrite) =>
    ({ kind: 'write', report, txn: ifStateUnchanged(cohort, [{ ...change, ...ifSlotUnchanged }]) }) as const
  // A participant that runs an unconfirmed target holds a slot, so that the coordinator notices if it dies.
  if (
    runningVersion === state.target.id &&
    !isConfirmed(state) &&
    (slot !== undefined || (isOnTrial && state.earlier === undefined))
  ) {
    const passed = trying === undefined ? (state.rollCall ?? slot?.passed ?? 0) : undefined
    if (slot?.isTaken === true && slot.passed === passed) return undefined
    return write(put(key, { round: state.round, name, isTaken: true, passed }))
  }
  if (slot === undefined || trying !== undefined || (slot.passed !== undefined && isConfirmed(state))) return undefined
  if (runningVersion === state.target.id || slot.isTaken) return write({ action: 'delete', key })
  return {
    ...write(put(key, { ...slot, isTaken: true })),
    report: { ...report, trying: slot.round, refused: undefined },
    version: state.target.id,
    hasGap: slot.hasGap,
  }
}

export function combineTxns(txns: readonly RolloutTxn[]): RolloutTxn {
  return {
    conditions: txns.flatMap(({ conditions }) => conditions),
    changes: txns.flatMap(({ changes }) => changes),
  }
}

export function writeState(cohort: Cohort, state: RolloutState, extra: readonly RolloutWrite[] = []): RolloutTxn {
  return ifStateUnchanged(cohort, [put(cohortKeysOf(cohort.directory).state, state), ...extra])
}

export function ifStateUnchanged({ directory, stateIndex }: Cohort, changes: readonly RolloutWrite[]): RolloutTxn {
  const key = cohortKeysOf(directory).state
  return { conditions: [stateIndex === 0 ? { key, prevExist: false } : { key, prevIndex: stateIndex }], changes }
}

function isRoundActive(state: RolloutState, round: number): boolean {
  return state.round === round && state.failure === undefined
}

function put(key: string, record: RolloutState | UpdateSlot): RolloutWrite & { readonly action: 'set' } {
  return { action: 'set', key, value: JSON.stringify(record), ttl: RECORD_TTL_SECONDS }
}
