/**
 * `POST /muster/v1/txn`.
 *
 * Owns: rights for every key and the answers. Leaves to others: the body (`transaction-body.ts`), what a transaction does (the store).
 */

import type { TransactionCommand } from '../../store/commands/command.ts'
import type { CommandFailure } from '../../store/commands/outcome.ts'
import type { Event } from '../../store/events/event.ts'
import { Refused } from '../keys/refused.ts'
import type { Call } from './call.ts'
import { eventsAnswer } from './event-json.ts'
import { demandFewRefreshedBytes, withFewRefreshedBytes } from './refreshed-values.ts'
import type { TransactionBody } from './schemas.ts'
import { readTransaction } from './transaction-body.ts'

/** The cause of a failed comparison holds the stored value, and an error is sent in one go. */
const CAUSE_CHARS_MAX = 64 * 1024

export async function serveTransaction(call: Call, body: TransactionBody): Promise<void> {
  const command = readTransaction(body, call.limits, call.member.wallNowMs())
  const { rights } = call
  for (const { path, unchangedSince } of command.conditions) rights.demand('read', path, unchangedSince !== undefined)
  for (const change of command.changes) rights.demandChange(change)
  demandFewRefreshedBytes(command.changes, call.member.store.tree)
  await commit(call, command)
}

/** Writes a transaction that may be written, and answers with its events. @throws Refused */
export async function commit(call: Call, command: TransactionCommand): Promise<void> {
  const outcome = await call.write(command)
  if (!outcome.ok) throw refusalOf(command, outcome)
  const { index } = outcome.event
  call.answer(index, eventsAnswer({ index }, withFewRefreshedBytes(outcome.events as readonly Event[])))
}

function refusalOf(
  { conditions, changes }: TransactionCommand,
  { code, cause, storeIndex, part }: CommandFailure,
): Refused {
  const position = part?.position ?? 0
  const condition = part?.list === 'conditions' ? conditions[position] : undefined
  if (condition === undefined) {
    const fields = { position, change: { key: changes[position]?.path } }
    const shown = cause.length <= CAUSE_CHARS_MAX ? cause : `${cause.slice(0, CAUSE_CHARS_MAX).toWellFormed()}…`
    return new Refused(code, shown, { index: storeIndex, fields })
  }
  const { path: key, prevExist, ...compared } = condition
  const isImplied = Object.values(compared).some((value) => value !== undefined)
  const fields = { position, condition: { key, prevExist: isImplied ? undefined : prevExist, ...compared } }
  return new Refused(code, cause, { status: 412, index: storeIndex, fields })
}
