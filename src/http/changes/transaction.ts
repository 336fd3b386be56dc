/**
 * `POST /muster/v1/txn`: checks the permissions on every key, commits the transaction and sends the response.
 *
 * `transaction-body.ts` parses the body.
 */

import type { TransactionCommand } from '../../store/commands/command.ts'
import type { CommandFailure } from '../../store/commands/outcome.ts'
import type { Event } from '../../store/events/event.ts'
import { KeyApiError } from '../keys/key-api-error.ts'
import type { RouteCall } from './call.ts'
import { renderEventList } from './event-json.ts'
import { capRefreshedValues, checkRefreshedBytes } from './refreshed-values.ts'
import type { TransactionBody } from './schemas.ts'
import { parseTransaction } from './transaction-body.ts'

/** The cause of a failed comparison contains the stored value, and errors are sent in one write, so the cause is truncated. */
const CAUSE_CHARS_MAX = 64 * 1024

export async function serveTransaction(call: RouteCall, body: TransactionBody): Promise<void> {
  const command = parseTransaction(body, call.limits, call.member.wallNowMs())
  const { authorizer } = call
  for (const { path, unchangedSince } of command.conditions)
    authorizer.enforce('read', path, unchangedSince !== undefined)
  for (const change of command.changes) authorizer.enforceChange(change)
  checkRefreshedBytes(command.changes, call.member.store.tree)
  await commit(call, command)
}

/**
 * Commits a transaction that has been authorized, and responds with its events.
 * @throws KeyApiError
 */
export async function commit(call: RouteCall, command: TransactionCommand): Promise<void> {
  const outcome = await call.write(command)
  if (!outcome.ok) throw transactionError(command, outcome)
  const { index } = outcome.event
  call.respond(index, renderEventList({ index }, capRefreshedValues(outcome.events as readonly Event[])))
}

function transactionError(
  { conditions, changes }: TransactionCommand,
  { code, cause, storeIndex, part }: CommandFailure,
): KeyApiError {
  const position = part?.position ?? 0
  const condition = part?.list === 'conditions' ? conditions[position] : undefined
  if (condition === undefined) {
    const fields = { position, change: { key: changes[position]?.path } }
    const truncated = cause.length <= CAUSE_CHARS_MAX ? cause : `${cause.slice(0, CAUSE_CHARS_MAX).toWellFormed()}…`
    return new KeyApiError(code, truncated, { index: storeIndex, fields })
  }
  const { path: key, prevExist, ...compared } = condition
  const isImplied = Object.values(compared).some((value) => value !== undefined)
  const fields = { position, condition: { key, prevExist: isImplied ? undefined : prevExist, ...compared } }
  return new KeyApiError(code, cause, { status: 412, index: storeIndex, fields })
}
