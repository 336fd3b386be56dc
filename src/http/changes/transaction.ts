/**
 * `POST /muster/v1/txn`.
 *
 * Owns: rights for every key, the refusal while a member does not know transactions, and the answers. Leaves to others: the body
 * (`transaction-body.ts`), what a transaction does (the store).
 */

import { setTimeout as rest } from 'node:timers/promises'
import { ErrorCode } from '../../api.ts'
import type { TransactionCommand } from '../../store/commands/command.ts'
import type { Failure } from '../../store/commands/outcome.ts'
import type { Event } from '../../store/events/event.ts'
import { stepForRemoved } from '../access/change-records.ts'
import { Refused } from '../keys/refused.ts'
import type { HoldingBack } from '../ports.ts'
import type { Call } from './call.ts'
import { eventsAnswer } from './event-json.ts'
import { demandFewRefreshedBytes, withFewRefreshedBytes } from './refreshed-values.ts'
import type { TransactionBody } from './schemas.ts'
import { readTransaction } from './transaction-body.ts'

/** A cluster whose members have just met raises its level within a turn or two. So often, and so far apart, that is looked for. */
const LEVEL_LOOKS_MAX = 20
const LEVEL_LOOK_MS = 50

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
  await demandLevel(call)
  const outcome = await call.write(command)
  if (!outcome.ok) throw refusalOf(command, outcome)
  const { index } = outcome.event
  call.answer(index, eventsAnswer({ index }, withFewRefreshedBytes(outcome.events as readonly Event[])))
}

async function demandLevel(call: Call): Promise<void> {
  for (let looks = 1; ; looks += 1) {
    const members = call.member.holdingBack()
    if (members === undefined) return
    if (looks === LEVEL_LOOKS_MAX || members.some(({ isConnected }) => isConnected)) {
      throw new Refused(ErrorCode.upgradeRequired, whatToUpgrade(members))
    }
    await rest(LEVEL_LOOK_MS)
  }
}

function whatToUpgrade(members: readonly HoldingBack[]): string {
  if (members.length === 0)
    return 'the members support transactions, but have no leader that could enable them; try again'
  const steps = members.map(({ id, name, isConnected, isRemoved }) => {
    if (isRemoved) return stepForRemoved(id)
    const member = name === '' ? `member ${id}` : `member "${name}"`
    return isConnected
      ? `upgrade ${member} to release 1.1.0 or newer, and run it without --allow-downgrade`
      : `start ${member} with release 1.1.0 or newer, or remove it`
  })
  return `transactions are enabled once every member supports them: ${steps.join('; ')}`
}

function refusalOf({ conditions, changes }: TransactionCommand, { code, cause, storeIndex, part }: Failure): Refused {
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
