/**
 * Decides which writes a member can afford with its free disk space (its allowance): all, only small ones, or only deletes. Pure.
 *
 * Every write takes space, even if it does not grow the store. Only a checkpoint and a compaction free that space, and both need space
 * first. So a member accepts writes only while those two still fit. The free space beyond them is the headroom. Deletes are accepted for
 * longer, because the keys that remain may then fit into a new checkpoint.
 */

import { compactionMarginOf, freeSpaceFloorOf, reservedBytesOf } from '../../disk/spare-space.ts'
import { WRITE_ALLOWANCES, type WriteAllowance } from '../../peer/vitals.ts'
import { EntryKind, type Proposal } from '../../raft/types.ts'
import { type Command, keyChangesOf } from '../../store/commands/command.ts'
import { decodeCommand } from '../../store/commands/command-codec.ts'
import { StoreError } from '../../store/errors.ts'
import { rowBytes } from '../../store/events/event-blocks.ts'
import type { StateMachine } from '../../store/state-machine.ts'

/** A command up to this size counts as small. Heartbeats, locks and registrations do. */
const SMALL_WRITE_BYTES_MAX = 4096
/** A written byte goes into the log and the checkpoint. Its event holds it too, beside the previous value. */
export const WRITE_AMPLIFICATION = 4
/**
 * The headroom that each allowance needs, as a fraction of the minimum free space (`freeSpaceFloorOf`). It absorbs the writes that are in flight
 * when the allowance changes.
 */
const HEADROOM_FRACTIONS = { all: 1 / 2, small: 1 / 4 } as const
/** The fraction of the minimum free space that not even deletes may use. It is kept for votes and expiry. */
const EMERGENCY_FRACTION = 1 / 32
/** A lost allowance returns only at this multiple of its headroom. Otherwise it would flap with every other write. */
const HYSTERESIS = 3 / 2
/** The history keeps its window, plus up to 50% more in older changes. */
const HISTORY_FACTOR = 3 / 2

export interface UnsavedStore extends Pick<StateMachine, 'unsavedBytes' | 'unsavedEvents' | 'purges'> {
  readonly tree: Pick<StateMachine['tree'], 'bytes' | 'changedRowBytes' | 'removedBytes'>
}

/** The sizes of changes that are applied but not yet in a checkpoint. */
export interface UnsavedSizes {
  /** The bytes that the next checkpoint writes to LevelDB. */
  readonly rowBytes: number
  /** The bytes that the next checkpoint writes to the history. */
  readonly eventBytes: number
}

export interface DiskBudget {
  readonly diskBytes: number
  readonly freeBytes: number
  /** The bytes that the next checkpoint and a compaction write before they delete anything. */
  readonly reclaimCostBytes: number
}

/**
 * @param historyBytes The size of the history's window.
 * @param savedEventBytes The files that hold past events. After a purge, the checkpoint copies these too.
 */
export function estimateUnsaved(store: UnsavedStore, historyBytes: number, savedEventBytes: number): UnsavedSizes {
  const { bytes, changedRowBytes, removedBytes } = store.tree
  const eventBytes = store.unsavedEvents().reduce((sum, event) => sum + rowBytes(event), 0)
  const copiedBytes = store.purges.length > 0 ? savedEventBytes : 0
  return {
    // A key that changed many times is written once.
    rowBytes: Math.min(changedRowBytes, bytes + removedBytes),
    eventBytes: Math.min(eventBytes + copiedBytes, historyBytes * HISTORY_FACTOR),
  }
}

/**
 * Caps an estimate of what reclaiming space costs. LevelDB merges a large store in steps, and deletes the input of each before the next. So
 * the disk's reserve (`reservedBytesOf`) is always enough.
 */
export function capReclaimCost(bytes: number, diskBytes: number): number {
  return Math.min(bytes, reservedBytesOf(diskBytes) - freeSpaceFloorOf(diskBytes))
}

/** @param before The previous allowance. */
export function allowanceOf(budget: DiskBudget, before: WriteAllowance): WriteAllowance {
  const fits = (allowance: keyof typeof HEADROOM_FRACTIONS): boolean => {
    const neededBytes = freeSpaceFloorOf(budget.diskBytes) * HEADROOM_FRACTIONS[allowance]
    return headroomOf(budget) >= neededBytes * (permits(before, allowance) ? 1 : HYSTERESIS)
  }
  if (fits('all')) return 'all'
  return fits('small') ? 'small' : 'deletes'
}

/** A checkpoint can make LevelDB merge its tables at any time, and a merge that finds the disk full is fatal. So both have to fit. */
export function fitsCheckpoint(budget: DiskBudget): boolean {
  return headroomOf(budget) >= compactionMarginOf(budget.diskBytes)
}

/** Whether the log may still grow at all. */
export function fitsLog({ freeBytes, diskBytes }: DiskBudget): boolean {
  return freeBytes >= freeSpaceFloorOf(diskBytes) * EMERGENCY_FRACTION
}

export function permits(allowance: WriteAllowance, needed: WriteAllowance): boolean {
  return WRITE_ALLOWANCES.indexOf(allowance) <= WRITE_ALLOWANCES.indexOf(needed)
}

/**
 * The most restrictive allowance that still permits a command. Changes of users and members count as deletes, since an operator needs them
 * in an emergency.
 *
 * @param bytes The command's encoded size.
 */
export function allowanceNeededBy(command: Command, bytes: number): WriteAllowance {
  if (command.kind === 'renew') return 'small'
  if (keyChangesOf(command).every(isDelete)) return 'deletes'
  return bytes <= SMALL_WRITE_BYTES_MAX ? 'small' : 'all'
}

/** Whether an entry or a proposal from another member counts as a delete. */
export function isDeleteEntry(entry: Pick<Proposal, 'kind' | 'data'>): boolean {
  if (entry.kind !== EntryKind.command) return true
  const command = commandIn(entry)
  return command !== undefined && allowanceNeededBy(command, entry.data.length) === 'deletes'
}

/** Whether an entry may free space. */
export function deletesKeys(entry: Pick<Proposal, 'kind' | 'data'>): boolean {
  const command = commandIn(entry)
  return command !== undefined && keyChangesOf(command).some(isDelete)
}

function isDelete({ kind }: { readonly kind: string }): boolean {
  return kind === 'delete' || kind === 'compareAndDelete'
}

function commandIn({ kind, data }: Pick<Proposal, 'kind' | 'data'>): Command | undefined {
  try {
    return kind === EntryKind.command ? decodeCommand(data) : undefined
  } catch (error) {
    // The replica reports an unreadable command when it applies it.
    if (error instanceof StoreError) return undefined
    throw error
  }
}

/**
 * The best allowance that a majority of the voters has. If too few voters respond, it is the worst among those that do.
 *
 * @param allowances One for each voter, undefined if it does not respond.
 */
export function clusterAllowanceOf(allowances: readonly (WriteAllowance | undefined)[]): WriteAllowance {
  const bestFirst = WRITE_ALLOWANCES.flatMap((allowance) => allowances.filter((one) => one === allowance))
  return bestFirst[Math.floor(allowances.length / 2)] ?? bestFirst.at(-1) ?? 'all'
}

function headroomOf({ freeBytes, reclaimCostBytes }: DiskBudget): number {
  return freeBytes - reclaimCostBytes
}
