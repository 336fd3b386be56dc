/**
 * The transactions of a rollout. A writer's view may be stale, and two participants may both believe that they are the coordinator. So each
 * transaction is conditional on the `state` key being unchanged, and every decision of a coordinator writes that key.
 */
import {
  type Cohort,
  cohortKeysOf,
  phaseOf,
  RECORD_TTL_SECONDS,
  type RolloutFailure,
  type RolloutState,
  type RoundVersions,
} from './records.ts'

export type RolloutWrite = { readonly key: string; readonly prevIndex?: number } & (
  | { readonly action: 'set'; readonly value: string; readonly ttl: number }
  | { readonly action: 'set'; readonly refresh: true; readonly ttl: number }
  | { readonly action: 'delete' }
)

export interface RolloutTxn {
  readonly conditions: readonly { readonly key: string; readonly prevIndex?: number; readonly prevExist?: false }[]
  readonly changes: readonly RolloutWrite[]
}

/** Starts a new round, which invalidates the update slots of the previous round. */
export function beginRound(cohort: Cohort, versions: RoundVersions, phase = phaseOf(versions)): RolloutTxn {
  const { paths, live, good, target } = versions
  const rollCall = cohort.state?.rollCall ?? 0
  return writeState(cohort, { paths, live, good, target, round: nextRound(cohort, target.index), rollCall, ...phase })
}

/** Starts a new round for the same target. It clears the refusal, but records in `since` that an earlier change is the first suspect. */
export function retryRound(cohort: Cohort, state: RolloutState): RolloutTxn {
  const first = state.earlier?.version
  const target = first === undefined ? state.target : { ...state.target, since: first.since ?? first.index }
  return beginRound(cohort, { ...state, target })
}

export function stopRound(cohort: Cohort, state: RolloutState, failure: RolloutFailure): RolloutTxn {
  return writeState(cohort, { ...state, phase: 'stopped', failure })
}

export function nextRound({ stateIndex, state }: Cohort, targetIndex: number): number {
  return Math.max(stateIndex, targetIndex, state?.round ?? 0) + 1
}

export function writeState(cohort: Cohort, state: RolloutState, extra: readonly RolloutWrite[] = []): RolloutTxn {
  const stored = { ...state, phase: undefined, isAccepted: state.phase === 'accepted' || undefined }
  return ifStateUnchanged(cohort, [put(cohortKeysOf(cohort.directory).state, stored), ...extra])
}

export function ifStateUnchanged({ directory, stateIndex }: Cohort, changes: readonly RolloutWrite[]): RolloutTxn {
  const key = cohortKeysOf(directory).state
  return { conditions: [stateIndex === 0 ? { key, prevExist: false } : { key, prevIndex: stateIndex }], changes }
}

export function combineTxns(txns: readonly RolloutTxn[]): RolloutTxn {
  return { conditions: txns.flatMap(({ conditions }) => conditions), changes: txns.flatMap(({ changes }) => changes) }
}

export function put(key: string, record: unknown, ttl = RECORD_TTL_SECONDS): RolloutWrite {
  return { action: 'set', key, value: JSON.stringify(record), ttl }
}
