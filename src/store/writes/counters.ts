/**
 * Updates the counters of `/v2/stats/store` as etcd does, quirks included. etcd's internal reads of the auth flag are not counted.
 */
import { ErrorCode, type StoreStatsJson } from '../../api.ts'
import type { Command } from '../commands/command.ts'
import type { Outcome } from '../commands/outcome.ts'
import type { Counters } from '../saving/rows.ts'

/** The kinds of commands that have counters. */
type CountedKind = Extract<
  Command['kind'],
  'set' | 'create' | 'update' | 'compareAndSwap' | 'delete' | 'compareAndDelete'
>

/** Counts the outcome of a command. */
export function countOutcome(counters: Counters, kind: CountedKind, outcome: Outcome): void {
  const success = outcome.ok || countsAsSuccessInEtcd(kind, outcome.code)
  switch (kind) {
    case 'set':
      if (success) counters.setsSuccess += 1
      else counters.setsFail += 1
      return
    case 'create':
      if (success) counters.createSuccess += 1
      else counters.createFail += 1
      if (!outcome.ok && outcome.code === ErrorCode.notDirectory) counters.setsFail += 1
      return
    case 'update':
      if (success) counters.updateSuccess += 1
      else counters.updateFail += 1
      return
    case 'compareAndSwap':
      if (success) counters.compareAndSwapSuccess += 1
      else counters.compareAndSwapFail += 1
      return
    case 'delete':
      if (success) counters.deleteSuccess += 1
      else counters.deleteFail += 1
      return
    case 'compareAndDelete':
      if (success) counters.compareAndDeleteSuccess += 1
      else counters.compareAndDeleteFail += 1
      return
  }
}

/** The body of `/v2/stats/store`, in wire order. */
export function statsJson(counters: Counters, watchers: number): StoreStatsJson {
  return { ...counters, watchers }
}

function countsAsSuccessInEtcd(kind: CountedKind, code: ErrorCode): boolean {
  switch (kind) {
    case 'delete':
    case 'compareAndSwap':
      return code === ErrorCode.rootReadOnly
    case 'update':
      return code === ErrorCode.rootReadOnly || code === ErrorCode.notFile
    case 'compareAndDelete':
      return code === ErrorCode.compareFailed || code === ErrorCode.notFile
    default:
      return false
  }
}
