/**
 * The coordinator of a cohort, as a state machine without I/O. DESIGN.md draws it.
 *
 * Its phase is stored, so that any participant can take over. Only its timers are in memory.
 */
import { capacityOf, causesDowntime, getsTraffic } from './capacity.ts'
import { type LoadedCohort, refusalsOf, resultsOf } from './confirmed-values.ts'
import { failureIn, rejectedVersionOf } from './failure.ts'
import { busyCount, hasSilentHolder, isHealthy, queueOf, type UpdateQueue } from './queue.ts'
import {
  type Cohort,
  cohortKeysOf,
  isConfirmed,
  isRoundActive,
  type RolloutFailure,
  type RolloutState,
  type StoredSlot,
} from './records.ts'
import { beginRound, combineTxns, ifStateUnchanged, put, type RolloutTxn, stopRound, writeState } from './writes.ts'

/** The most update slots that are offered at once, whatever the batch size. One transaction offers them all. */
const SLOTS_MAX = 2000
/** An offer expires, because it rests on the capacity of that moment. */
const OFFER_TTL_SECONDS = 3
/** How long a roll call waits for the last answers, and how long its answers count. A large group gets extra time to answer. */
const ROLL_CALL_MS = { wait: 1_000, valid: 3_000, perParticipant: 5 } as const
/** How long a new round waits for participants that are starting. After that they get a slot when they are ready. */
const STARTUP_GRACE_MS = 5_000
/** A participant that has left still counts for two to two and a half minutes, which covers a deploy. */
const SIZE_SECONDS = { ttl: 150, renewal: 30 } as const

export interface Decision {
  readonly name: 'stop' | 'resume' | 'retest' | 'confirm' | 'offer' | 'withdraw' | 'roll call' | 'outage' | 'size'
  readonly txn: RolloutTxn
  /** No change waits for it. */
  readonly isUpkeep?: boolean | undefined
}

export class CoordinatorMachine {
  /** The last round that this coordinator began. */
  ownRound = { round: 0, atMs: Number.NEGATIVE_INFINITY }
  readonly #batchFraction: number
  /** The last roll call of this coordinator. */
  #call = { id: 0, atMs: Number.NEGATIVE_INFINITY, expected: 0, members: '' }
  /** The last roll call that it has seen, and since when. */
  #seen = { id: 0, atMs: Number.NEGATIVE_INFINITY }
  #sizeDueMs = 0

  /** @param batchFraction The fraction of all participants that may be updated at once, from 0 to 1. */
  constructor(batchFraction: number) {
    this.#batchFraction = batchFraction
  }

  /** Advances the current round. @param others The other cohorts of the group. */
  step(
    cohort: LoadedCohort,
    state: RolloutState,
    others: readonly LoadedCohort[],
    nowMs: number,
  ): Decision | undefined {
    if (state.rollCall !== this.#seen.id) this.#seen = { id: state.rollCall, atMs: nowMs }
    const queue = queueOf(cohort, state, others)
    const decision =
      changePhase(cohort, state, queue, inheritedFailure(cohort, state, others)) ?? withdrawSlots(cohort, state)
    if (decision !== undefined) return decision
    const { id, atMs, expected } = this.#call
    const ageMs =
      id <= state.rollCall ? nowMs - atMs - expected * ROLL_CALL_MS.perParticipant : Number.POSITIVE_INFINITY
    if (ageMs < ROLL_CALL_MS.wait && queue.capacity.present.length < expected) return undefined
    const outage = outageOf(cohort, state, queue)
    if (outage !== state.outage) return { name: 'outage', txn: writeState(cohort, { ...state, outage }) }
    const planned = this.#advance(cohort, state, queue, others, nowMs) ?? this.#recordSize(cohort, queue, nowMs)
    // A steady group needs no roll call to renew its size.
    const isCounted = planned?.name === 'size' && this.#call.members === membersOf([cohort, ...others])
    if (planned && !isCounted && ageMs >= ROLL_CALL_MS.valid) return this.#callRoll(cohort, others, nowMs, planned)
    if (planned?.name === 'offer') this.#call.atMs = Number.NEGATIVE_INFINITY
    if (planned?.name === 'size') this.#sizeDueMs = nowMs + 1000 * SIZE_SECONDS.renewal
    return planned
  }

  /** The next batch or the confirmation. Both depend on which participants are alive, so a roll call comes first. */
  #advance(
    cohort: Cohort,
    state: RolloutState,
    queue: UpdateQueue,
    others: readonly Cohort[],
    nowMs: number,
  ): Decision | undefined {
    const isInGrace = nowMs < this.ownRound.atMs + STARTUP_GRACE_MS && queue.hasStartingParticipant && !queue.isAllDown
    if (state.phase === 'stopped' || busyCount(cohort) > 0 || [cohort, ...others].some(hasSilentHolder) || isInGrace)
      return undefined
    if (!queue.isComplete || isConfirmed(state)) return offerSlots(cohort, state, queue, others, this.#batchFraction)
    const txn = writeState(cohort, { ...state, good: state.target, phase: 'confirmed', earlier: undefined })
    return { name: 'confirm', txn }
  }

  /** The cohorts of a group share their capacity, so the call goes to all of them. */
  #callRoll(own: Cohort, others: readonly Cohort[], nowMs: number, { isUpkeep }: Decision): Decision | undefined {
    // Two coordinators must not keep voiding each other's answers.
    if (this.#seen.id !== this.#call.id && nowMs < this.#seen.atMs + ROLL_CALL_MS.wait) return undefined
    const cohorts = [own, ...others.filter(({ reports }) => reports.size > 0)]
    // An earlier attempt with this id may have arrived already.
    if (this.#call.id !== own.stateIndex)
      this.#call = {
        id: own.stateIndex,
        atMs: nowMs,
        expected: capacityOf(cohorts).present.length,
        members: membersOf(cohorts),
      }
    const calls = cohorts.flatMap((one) =>
      one.state ? writeState(one, { ...one.state, rollCall: one.stateIndex }) : [],
    )
    return { name: 'roll call', txn: combineTxns(calls), isUpkeep }
  }

  /** Keeps the group's peak size in the store for as long as the group has it. Only `muster run` has a use for it. */
  #recordSize(cohort: Cohort, { capacity: { present } }: UpdateQueue, nowMs: number): Decision | undefined {
    const isPeak = present.length >= Math.max(2, cohort.size) && present.some(({ traffic }) => traffic)
    if (!isPeak || (present.length === cohort.size && nowMs < this.#sizeDueMs)) return undefined
    const { size: key } = cohortKeysOf(cohort.directory)
    const renewal = { action: 'set', key, refresh: true, ttl: SIZE_SECONDS.ttl } as const
    const change = present.length === cohort.size ? renewal : put(key, present.length, SIZE_SECONDS.ttl)
    return { name: 'size', txn: ifStateUnchanged(cohort, [change]), isUpkeep: true }
  }
}

function membersOf(cohorts: readonly Cohort[]): string {
  return cohorts.flatMap(({ reports }) => [...reports.keys()].sort()).join()
}

/** Enters and leaves the phase `stopped`. */
function changePhase(
  cohort: Cohort,
  state: RolloutState,
  queue: UpdateQueue,
  inherited: RolloutFailure | undefined,
): Decision | undefined {
  const isIdle = busyCount(cohort) === 0
  if (state.phase !== 'stopped') {
    const failure = failureIn(cohort) ?? inherited ?? (isIdle && !queue.hasCandidate ? state.earlier : undefined)
    return failure && { name: 'stop', txn: stopRound(cohort, state, failure) }
  }
  if (!isIdle) return undefined
  if (state.failure.lane !== undefined && inherited === undefined)
    return { name: 'resume', txn: beginRound(cohort, state) }
  // If no program works, a refused version can do no more harm, and may be the fix.
  if (!queue.isAllDown || queue.next.length === 0) return undefined
  const earlier = { ...(rejectedVersionOf(cohort) ?? state.failure), judge: undefined }
  return { name: 'retest', txn: beginRound(cohort, state, { phase: 'retest', earlier }) }
}

/** A failure in another cohort, caused by a change that the target also contains. A retest overrules it. */
function inheritedFailure(
  cohort: LoadedCohort,
  state: RolloutState,
  others: readonly LoadedCohort[],
): RolloutFailure | undefined {
  const target = cohort.versions.get(state.target.id)
  if (target === undefined || state.phase === 'retest' || !others.some(rejectedVersionOf)) return undefined
  const scope = { ...state, directory: cohort.directory }
  return refusalsOf(target, scope, resultsOf([cohort, ...others])).find(({ lane }) => lane !== undefined)
}

function withdrawSlots(cohort: Cohort, state: RolloutState): Decision | undefined {
  // The deletes are conditional, because a participant that seemed gone may have taken its slot since.
  const deletes = [...cohort.slots]
    .filter(
      ([id, { round, phase }]) =>
        !isRoundActive(state, round) || !cohort.reports.has(id) || (phase === 'passed' && isConfirmed(state)),
    )
    .slice(0, SLOTS_MAX)
    .map(
      ([id, { index }]) =>
        ({ action: 'delete', key: cohortKeysOf(cohort.directory).slot(id), prevIndex: index }) as const,
    )
  return deletes.length === 0 ? undefined : { name: 'withdraw', txn: writeState(cohort, state, deletes) }
}

/** Participants see only the state, so this is how they learn that others have failed too. */
function outageOf(cohort: Cohort, state: RolloutState, { capacity }: UpdateQueue): RolloutState['outage'] {
  if (isConfirmed(state) && [...cohort.reports.values()].every(({ runs }) => runs === state.target.id)) return undefined
  const failing = capacity.present.filter(({ fails }) => fails !== undefined)
  const working = capacity.present.filter((one) => isHealthy(one) && (one.fails ?? one.trying) === undefined)
  const witnesses = working.filter(({ runs }) => isConfirmed(state) || runs !== state.target.id)
  if (failing.filter(({ fails }) => fails === 'old').length > witnesses.length) return 'proven'
  return failing.length > 1 && working.length === 0 ? 'possible' : undefined
}

/**
 * Offers one slot to the canary, or a batch of slots once the canary has passed. The cohorts of a group share one batch size, so the
 * transaction also requires the states of the other cohorts to be unchanged.
 */
function offerSlots(
  cohort: Cohort,
  state: RolloutState,
  { next, capacity, hasCanaryPassed, isAllDown }: UpdateQueue,
  others: readonly Cohort[],
  batchFraction: number,
): Decision | undefined {
  const { round, target } = state
  const isCanaryDone =
    hasCanaryPassed || others.some((other) => (other.state?.good.index ?? 0) >= (target.change ?? target).index)
  const hasCanaryElsewhere = others.some(({ slots, reports }) => [...slots.keys()].some((id) => reports.has(id)))
  if (!isCanaryDone && hasCanaryElsewhere && !isAllDown) return undefined
  const batch = Math.max(1, Math.floor(batchFraction * capacity.present.length))
  const budget = others.reduce((left, other) => left - busyCount(other), batch)
  const count = Math.min(budget, hasCanaryPassed ? SLOTS_MAX : 1)
  const hasGap = causesDowntime(capacity) || undefined
  const offers = next
    .slice(0, SLOTS_MAX)
    .filter(([, { unhealthy }], at) => at < count || (unhealthy !== undefined && isConfirmed(state)))
    .map(([id, report]) => {
      const slot: StoredSlot = {
        round,
        name: report.name,
        isTaken: false,
        hasGap,
        isFree: !getsTraffic(report) || undefined,
      }
      return put(cohortKeysOf(cohort.directory).slot(id), slot, OFFER_TTL_SECONDS)
    })
  if (offers.length === 0) return undefined
  const txn = combineTxns([writeState(cohort, state, offers), ...others.map((other) => ifStateUnchanged(other, []))])
  return { name: 'offer', txn }
}
