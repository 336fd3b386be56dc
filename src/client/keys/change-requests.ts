/** Requests for transactions, the change history and reverts. These need a muster server. */

import { ApiError } from '../errors.ts'
import { errorOf } from '../transport/failures.ts'
import type { Http } from '../transport/http.ts'
import { encodeJson } from '../transport/json-body.ts'
import type { Request, Response } from '../transport/transport.ts'
import {
  type Committed,
  type HistoryPage,
  type HistoryQuery,
  type PlannedChange,
  type Txn,
  TxnError,
} from './changes.ts'
import { badResponseError } from './node.ts'
import type { Prefix } from './prefix.ts'
import { encodeQuery } from './target.ts'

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
