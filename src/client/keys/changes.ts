/**
 * Requests for transactions, the change history and reverts, with their types and `TxnError`. These need a muster server.
 */

import { ApiError } from '../errors.ts'
import { errorOf } from '../transport/failures.ts'
import type { Http } from '../transport/http.ts'
import { encodeJson } from '../transport/json-body.ts'
import type { Request, Response } from '../transport/transport.ts'
import { badResponseError, type ChangeJson, type EventJson } from './node.ts'
import type { Prefix } from './prefix.ts'
import { encodeQuery } from './target.ts'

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

type ChangeCallOptions = Pick<Request, 'signal' | 'timeoutMs' | 'attemptsMax' | 'endpoint'>

export async function transact(http: Http, prefix: Prefix, txn: Txn, call: ChangeCallOptions): Promise<Committed> {
  const withFullKey = <T extends { readonly key: string }>(part: T): T => ({ ...part, key: prefix.toFullKey(part.key) })
  const body = { ...txn, conditions: txn.conditions?.map(withFullKey), changes: txn.changes.map(withFullKey) }
  return parseCommitted(await post(http, 'txn', body, call), prefix)
}

export async function revert(
  http: Http,
  prefix: Prefix,
  index: number,
  note: string | undefined,
  call: ChangeCallOptions,
): Promise<Committed> {
  return parseCommitted(await post(http, 'revert', { index, note }, call), prefix)
}

export async function planRevert(
  http: Http,
  prefix: Prefix,
  index: number,
  call: ChangeCallOptions,
): Promise<readonly PlannedChange[]> {
  const response = await post(http, 'revert', { index, dryRun: true }, { ...call, repeatable: true })
  const { changes } = bodyOf<{ readonly changes: readonly PlannedChange[] }>(response)
  return changes.map((change) => ({ ...change, key: prefix.toRelativePath(change.key) }))
}

export async function readHistory(
  http: Http,
  prefix: Prefix,
  path: string,
  query: HistoryQuery,
  call: ChangeCallOptions,
): Promise<HistoryPage> {
  const { before, limit, quorum } = query
  const target = `/muster/v1/history?${encodeQuery({ key: prefix.toFullKey(path), before, limit, quorum })}`
  const page = bodyOf<HistoryPage>(await http.request({ ...call, method: 'GET', target }))
  return { ...page, events: page.events.map((event) => prefix.relativeChange(event)) }
}

function post(
  http: Http,
  name: string,
  body: object,
  call: ChangeCallOptions & Pick<Request, 'repeatable'>,
): Promise<Response> {
  return http.request({ ...call, method: 'POST', target: `/muster/v1/${name}`, ...encodeJson(body) })
}

function parseCommitted(response: Response, prefix: Prefix): Committed {
  const { index, events } = bodyOf<Committed>(response)
  return { index, events: events.map((event) => prefix.relativeEvent(event)) }
}

function bodyOf<Body>(response: Response): Body {
  const body = tryParseJson(response.text)
  if (response.status === 200) {
    if (typeof body?.['index'] === 'number') return body as Body
    throw badResponseError(`not what muster sends: ${response.text.slice(0, 100)}`, undefined, response.isRead)
  }
  const error = errorOf(response)
  if (error.code === 0 && error.status === 404) {
    throw new ApiError(404, 0, `${response.endpoint} has no transactions and no history; these need muster`, '', 0)
  }
  const position = body?.['position']
  if (typeof position !== 'number' || !error.definite) throw error
  throw new TxnError(error, body?.['condition'] === undefined ? 'change' : 'condition', position)
}

function tryParseJson(text: string): Readonly<Record<string, unknown>> | undefined {
  try {
    return JSON.parse(text) ?? undefined
  } catch {
    return undefined
  }
}
