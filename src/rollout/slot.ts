/** Derives a participant's next write from its report. It needs only the state and the participant's own update slot. */
import { getsTraffic } from './capacity.ts'
import type { ParticipantMachine } from './participant.ts'
import {
  type Cohort,
  cohortKeysOf,
  isConfirmed,
  isRoundActive,
  type ParticipantReport,
  type RolloutState,
  type StoredSlot,
  type UpdateSlot,
} from './records.ts'
import { ifStateUnchanged, put, type RolloutTxn, stopRound } from './writes.ts'

export interface SlotStep {
  readonly name: 'refuse' | 'hold' | 'release' | 'take'
  readonly txn: RolloutTxn
}

type Machine = Pick<ParticipantMachine, 'isOnTrial' | 'mayStop'>

export function slotStep(
  cohort: Cohort,
  state: RolloutState,
  id: string,
  report: ParticipantReport,
  machine: Machine,
): SlotStep | undefined {
  const { name, trying, refused } = report
  if (refused !== undefined && isRoundActive(state, refused.round)) {
    const failure = { copy: name, reason: refused.reason, judge: refused.isInTrial === true ? id : undefined }
    return { name: 'refuse', txn: stopRound(cohort, state, failure) }
  }
  const slot = cohort.slots.get(id)
  const step = nextStep(state, slot, report, machine)
  if (step === undefined) return undefined
  const key = cohortKeysOf(cohort.directory).slot(id)
  const passed = step === 'hold' && trying === undefined ? state.rollCall : undefined
  const taken: StoredSlot = { round: state.round, name, isTaken: true, passed }
  const change = step === 'release' ? ({ action: 'delete', key } as const) : put(key, taken)
  return { name: step, txn: ifStateUnchanged(cohort, [{ ...change, ...(slot && { prevIndex: slot.index }) }]) }
}

function nextStep(
  state: RolloutState,
  slot: UpdateSlot | undefined,
  report: ParticipantReport,
  machine: Machine,
): SlotStep['name'] | undefined {
  // A participant that runs an unconfirmed target holds a slot, so that the coordinator notices if it dies.
  const runsTarget = report.runs === state.target.id
  const mustHold = runsTarget && machine.isOnTrial
  if (slot === undefined) return mustHold && state.phase === 'trial' ? 'hold' : undefined
  if (!isRoundActive(state, slot.round) || report.trying !== undefined) return undefined
  // The coordinator removes these in one transaction.
  if (slot.phase === 'passed' && isConfirmed(state)) return undefined
  if (mustHold) return slot.passed === state.rollCall ? undefined : 'hold'
  if (runsTarget || slot.phase !== 'offered') return 'release'
  return mayUseSlot(slot, report, machine) ? 'take' : undefined
}

/** Check this again once the slot is taken, because the program may have recovered or restarted in the meantime. */
export function mayUseSlot(slot: UpdateSlot | undefined, report: ParticipantReport, machine: Machine): boolean {
  const permission = machine.mayStop()
  return permission === 'yes' || (permission === 'with capacity' && (slot?.isFree !== true || !getsTraffic(report)))
}
