/**
 * The types of transactions, the change history and reverts, and `TxnError`. `change-requests.ts` sends the requests.
 *
 * The console uses this too, so it imports nothing of Node.js.
 */

import { ApiError } from '../errors.ts'
import type { ChangeJson, EventJson } from './node.ts'

/** A condition that must hold before the first change. Set at least one field besides `key`. */
export interface TxnCondition {
  readonly key: string
  readonly prevExist?: boolean | undefined
  readonly prevIndex?: number | undefined
  readonly prevValue?: string | undefined
  /** The key exists, and nothing at it or below it was written or removed after this store index. */
  readonly unchangedSince?: number | undefined
}

/** A write in a transaction, with the options of a PUT. */
export interface TxnSet {
  readonly action: 'set'
  readonly key: string
  /** Required, except for a directory or a refresh. */
  readonly value?: string | undefined
  readonly dir?: boolean | undefined
  /** Seconds. */
  readonly ttl?: number | undefined
  readonly refresh?: boolean | undefined
  readonly prevExist?: boolean | undefined
  readonly prevIndex?: number | undefined
  readonly prevValue?: string | undefined
}

/** A deletion in a transaction, with the options of a DELETE. */
export interface TxnDelete {
  readonly action: 'delete'
  readonly key: string
  readonly dir?: boolean | undefined
  readonly recursive?: boolean | undefined
  readonly prevIndex?: number | undefined
  readonly prevValue?: string | undefined
}

export type TxnChange = TxnSet | TxnDelete

export interface Txn {
  readonly conditions?: readonly TxnCondition[] | undefined
  readonly changes: readonly TxnChange[]
  /** Shown in the history. */
  readonly note?: string | undefined
}

export interface Committed {
  /** Store index of the last change. */
  readonly index: number
  /** One for each change, in order. */
  readonly events: readonly EventJson[]
}

export interface HistoryQuery {
  /** Return only events with a lower index. For paging, pass the index of the previous page's last event. */
  readonly before?: number | undefined
  /** 100 by default, and at most 10,000. */
  readonly limit?: number | undefined
  /** Read linearizably. */
  readonly quorum?: boolean | undefined
}

export interface HistoryPage {
  /** The store index of the response. */
  readonly index: number
  /** Newest first. */
  readonly events: readonly ChangeJson[]
  /** Whether there are older events. */
  readonly more: boolean
}

/** The change that a revert would make to one key. */
export interface PlannedChange {
  readonly action: 'set' | 'delete'
  readonly key: string
  readonly dir?: boolean
  readonly value?: string
  /** The key's current value. */
  readonly prevValue?: string
}

/** A condition or a change of a transaction failed. Nothing was changed. */
export class TxnError extends ApiError {
  readonly part: 'condition' | 'change'
  /** The zero-based position in `conditions` or `changes`. */
  readonly position: number

  constructor(error: ApiError, part: TxnError['part'], position: number) {
    super(error.status, error.code, error.sentence, error.reason, error.index)
    this.part = part
    this.position = position
  }
}
