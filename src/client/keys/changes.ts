/**
 * Transactions, the history with its authors, and taking a change back: muster's own.
 *
 * Owns: the shapes, the keys of a namespace in them, and the error that says which part of a transaction failed.
 */

import { ApiError } from '../errors.ts'
import { encodeJson } from '../transport/answer-json.ts'
import type { Answer, Ask } from '../transport/carrier.ts'
import { errorOf } from '../transport/failures.ts'
import type { Http } from '../transport/http.ts'
import { badAnswer, type ChangeJson, type EventJson } from './node.ts'
import type { Prefix } from './prefix.ts'
import { encode } from './target.ts'

/** What has to hold before the first change. Give at least one field beside `key`. */
export interface TxnCondition {
  readonly key: string
  readonly prevExist?: boolean | undefined
  readonly prevIndex?: number | undefined
  readonly prevValue?: string | undefined
  /** The key exists, and nothing at it or below it was written or removed after this store index. */
  readonly unchangedSince?: number | undefined
}

/** What a PUT can do. */
export interface TxnSet {
  readonly action: 'set'
  readonly key: string
  /** Needed, except for a directory or a refresh. */
  readonly value?: string | undefined
  readonly dir?: boolean | undefined
  /** Seconds. */
  readonly ttl?: number | undefined
  readonly refresh?: boolean | undefined
  readonly prevExist?: boolean | undefined
  readonly prevIndex?: number | undefined
  readonly prevValue?: string | undefined
}

/** What a DELETE can do. */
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
  /** Only events with a lower index: that of the last one of the page before. */
  readonly before?: number | undefined
  /** 100 by default, and at most 10,000. */
  readonly limit?: number | undefined
  /** With everything that was acknowledged before. */
  readonly quorum?: boolean | undefined
}

export interface HistoryPage {
  readonly index: number
  /** Newest first. */
  readonly events: readonly ChangeJson[]
  /** There are older ones. */
  readonly more: boolean
}

/** What taking a change back would do to a key. */
export interface PlannedChange {
  readonly action: 'set' | 'delete'
  readonly key: string
  readonly dir?: boolean
  readonly value?: string
  /** What the key holds now. */
  readonly prevValue?: string
}

/** A condition of a transaction does not hold, or a change of it cannot be made. Nothing was changed. */
export class TxnError extends ApiError {
  readonly part: 'condition' | 'change'
  /** In `conditions` or `changes`, from 0. */
  readonly position: number

  constructor(error: ApiError, part: TxnError['part'], position: number) {
    super(error.status, error.code, error.sentence, error.reason, error.index)
    this.part = part
    this.position = position
  }
}

type Call = Pick<Ask, 'signal' | 'timeoutMs' | 'attemptsMax' | 'endpoint'>

export async function transact(http: Http, prefix: Prefix, txn: Txn, call: Call): Promise<Committed> {
  const inFull = <T extends { readonly key: string }>(part: T): T => ({ ...part, key: prefix.full(part.key) })
  const body = { ...txn, conditions: txn.conditions?.map(inFull), changes: txn.changes.map(inFull) }
  return committedIn(await post(http, 'txn', body, call), prefix)
}

export async function revert(
  http: Http,
  prefix: Prefix,
  index: number,
  note: string | undefined,
  call: Call,
): Promise<Committed> {
  return committedIn(await post(http, 'revert', { index, note }, call), prefix)
}

export async function planRevert(
  http: Http,
  prefix: Prefix,
  index: number,
  call: Call,
): Promise<readonly PlannedChange[]> {
  const answer = await post(http, 'revert', { index, dryRun: true }, { ...call, repeatable: true })
  const { changes } = bodyOf<{ readonly changes: readonly PlannedChange[] }>(answer)
  return changes.map((change) => ({ ...change, key: prefix.own(change.key) }))
}

export async function readHistory(
  http: Http,
  prefix: Prefix,
  path: string,
  query: HistoryQuery,
  call: Call,
): Promise<HistoryPage> {
  const { before, limit, quorum } = query
  const target = `/muster/v1/history?${encode({ key: prefix.full(path), before, limit, quorum })}`
  const page = bodyOf<HistoryPage>(await http.ask({ ...call, method: 'GET', target }))
  return { ...page, events: page.events.map((event) => prefix.change(event)) }
}

function post(http: Http, name: string, body: object, call: Call & Pick<Ask, 'repeatable'>): Promise<Answer> {
  return http.ask({ ...call, method: 'POST', target: `/muster/v1/${name}`, ...encodeJson(body) })
}

function committedIn(answer: Answer, prefix: Prefix): Committed {
  const { index, events } = bodyOf<Committed>(answer)
  return { index, events: events.map((event) => prefix.event(event)) }
}

function bodyOf<Body>(answer: Answer): Body {
  const body = parsed(answer.text)
  if (answer.status === 200) {
    if (typeof body?.['index'] === 'number') return body as Body
    throw badAnswer(`not what muster sends: ${answer.text.slice(0, 100)}`, undefined, answer.reads)
  }
  const error = errorOf(answer)
  if (error.code === 0 && error.status === 404) {
    throw new ApiError(404, 0, `${answer.endpoint} has no transactions and no history; these need muster`, '', 0)
  }
  const position = body?.['position']
  if (typeof position !== 'number' || !error.definite) throw error
  throw new TxnError(error, body?.['condition'] === undefined ? 'change' : 'condition', position)
}

function parsed(text: string): Readonly<Record<string, unknown>> | undefined {
  try {
    return JSON.parse(text) ?? undefined
  } catch {
    return undefined
  }
}
