/**
 * The body of a transaction → its command, or the first thing that is wrong with it.
 *
 * Owns: which fields go together. A change means what the PUT or DELETE with the same parameters means. But what those
 * would ignore is refused here.
 */

import { TRANSACTION_LIMITS } from '../../api.ts'
import type { KeyCondition, TransactionChange, TransactionCommand } from '../../store/commands/command.ts'
import { exceededValueLimit } from '../keys/key-limits.ts'
import { makeTtl } from '../keys/parse.ts'
import type { Refused } from '../keys/refused.ts'
import { invalidField } from '../keys/refused.ts'
import type { HttpLimits } from '../limits.ts'
import { pathOf } from './call.ts'
import type { ChangeBody, ConditionBody, TransactionBody } from './schemas.ts'

/** @param wallMs now, for what clients will see as `expiration`. @throws Refused */
export function readTransaction(body: TransactionBody, limits: HttpLimits, wallMs: number): TransactionCommand {
  const { unchangedMax, directoriesMax } = TRANSACTION_LIMITS
  const conditions = (body.conditions ?? []).map((one, at) => readCondition(one, `conditions[${at}]`, limits))
  const changes = body.changes.map((one, at) => readChange(one, `changes[${at}]`, limits, wallMs))
  if (conditions.filter(({ unchangedSince }) => unchangedSince !== undefined).length > unchangedMax) {
    throw wrong('the body', `at most ${unchangedMax} conditions may have "unchangedSince"`)
  }
  if (hasMoreDirectories(changes, directoriesMax)) {
    throw wrong('the body', `the keys of the changes lie in more than ${directoriesMax} directories`)
  }
  return { kind: 'transaction', conditions, changes, note: body.note ?? '' }
}

function wrong(where: string, what: string): Refused {
  return invalidField(`${where}: ${what}`)
}

function readCondition(condition: ConditionBody, where: string, limits: HttpLimits): KeyCondition {
  const { key, prevExist, prevIndex, prevValue, unchangedSince } = condition
  const path = pathOf(key, where, limits)
  const compares = prevIndex !== undefined || prevValue !== undefined || unchangedSince !== undefined
  if (prevExist === undefined && !compares)
    throw wrong(where, 'expected prevExist, prevIndex, prevValue or unchangedSince')
  if (prevExist === false && compares) throw wrong(where, 'a key that must not exist cannot be compared')
  return { path, prevExist: prevExist ?? true, prevIndex, prevValue, unchangedSince }
}

function readChange(change: ChangeBody, where: string, limits: HttpLimits, wallMs: number): TransactionChange {
  const { action, key, prevIndex, prevValue, dir = false, recursive = false } = change
  const path = pathOf(key, where, limits)
  const compared =
    prevIndex === undefined && prevValue === undefined
      ? undefined
      : { prevIndex: prevIndex ?? 0, prevValue: prevValue ?? '' }
  if (action === 'set') return readSet(change, { where, path, dir, compared }, limits, wallMs)
  if (compared === undefined) return { kind: 'delete', path, dir, recursive }
  if (dir || recursive) throw wrong(where, 'a directory cannot be compared in a change; use a condition')
  return { kind: 'compareAndDelete', path, ...compared }
}

interface Target {
  readonly where: string
  readonly path: string
  readonly dir: boolean
  readonly compared: { readonly prevIndex: number; readonly prevValue: string } | undefined
}

function readSet(
  { value: given, ttl: seconds, refresh = false, prevExist }: ChangeBody,
  { where, path, dir, compared }: Target,
  limits: HttpLimits,
  wallMs: number,
): TransactionChange {
  if (given === undefined && !dir && !refresh) throw wrong(where, '"value" is missing')
  if (given !== undefined && (dir || refresh)) throw wrong(where, `a ${dir ? 'directory' : 'refresh'} has no "value"`)
  if (refresh && (seconds === undefined || prevExist === false))
    throw wrong(where, 'a refresh needs "ttl", and a key that exists')
  if (compared !== undefined && (dir || prevExist === false))
    throw wrong(where, 'only a value that exists can be compared')
  const value = given ?? ''
  const tooLong = exceededValueLimit(value, limits.valueBytesMax)
  if (tooLong !== undefined) throw wrong(where, tooLong.cause)
  const ttl = seconds === undefined ? undefined : makeTtl(seconds, wallMs)
  if (compared !== undefined) return { kind: 'compareAndSwap', path, value, ttl, refresh, ...compared }
  if (prevExist === true) return { kind: 'update', path, value, ttl, refresh }
  if (prevExist === false) return { kind: 'create', path, value, dir, ttl, inOrder: false }
  return { kind: 'set', path, value, dir, ttl, refresh }
}

type Names = Map<string, Names>

/** By their names: their whole paths can take a hundred times the memory of the request. */
function hasMoreDirectories(changes: readonly TransactionChange[], countMax: number): boolean {
  const root: Names = new Map()
  let count = 0
  for (const { kind, path } of changes) {
    const way = path.split('/').slice(1)
    const last = way.pop() as string
    let names = root
    for (const name of way) {
      if (!names.has(name)) {
        names.set(name, new Map())
        count += 1
      }
      names = names.get(name) as Names
    }
    if (count > countMax) return true
    // A later change would make these directories again, so they count again.
    if (kind === 'delete') names.delete(last)
  }
  return false
}
