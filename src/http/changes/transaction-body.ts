/**
 * Converts the body of a transaction request into a command, and throws at the first invalid field.
 *
 * A change behaves like the PUT or DELETE with the same parameters, except that parameters which those would ignore are rejected.
 */

import { TRANSACTION_LIMITS } from '../../api.ts'
import type { KeyCondition, TransactionChange, TransactionCommand } from '../../store/commands/command.ts'
import type { KeyApiError } from '../keys/key-api-error.ts'
import { invalidFieldError } from '../keys/key-api-error.ts'
import { exceededValueLimit } from '../keys/key-limits.ts'
import { makeTtl } from '../keys/parse.ts'
import type { HttpLimits } from '../limits.ts'
import { parseKeyPath } from './call.ts'
import type { ChangeBody, ConditionBody, TransactionBody } from './schemas.ts'

/**
 * @param wallMs The current time, used for the `expiration` that clients see.
 * @throws KeyApiError
 */
export function parseTransaction(body: TransactionBody, limits: HttpLimits, wallMs: number): TransactionCommand {
  const { unchangedMax, directoriesMax } = TRANSACTION_LIMITS
  const conditions = (body.conditions ?? []).map((one, at) => parseCondition(one, `conditions[${at}]`, limits))
  const changes = body.changes.map((one, at) => parseChange(one, `changes[${at}]`, limits, wallMs))
  if (conditions.filter(({ unchangedSince }) => unchangedSince !== undefined).length > unchangedMax) {
    throw invalidBodyError('the body', `at most ${unchangedMax} conditions may have "unchangedSince"`)
  }
  if (hasMoreDirectories(changes, directoriesMax)) {
    throw invalidBodyError('the body', `the keys of the changes lie in more than ${directoriesMax} directories`)
  }
  return { kind: 'transaction', conditions, changes, note: body.note ?? '' }
}

function invalidBodyError(where: string, what: string): KeyApiError {
  return invalidFieldError(`${where}: ${what}`)
}

function parseCondition(condition: ConditionBody, where: string, limits: HttpLimits): KeyCondition {
  const { key, prevExist, prevIndex, prevValue, unchangedSince } = condition
  const path = parseKeyPath(key, where, limits)
  const compares = prevIndex !== undefined || prevValue !== undefined || unchangedSince !== undefined
  if (prevExist === undefined && !compares)
    throw invalidBodyError(where, 'expected prevExist, prevIndex, prevValue or unchangedSince')
  if (prevExist === false && compares) throw invalidBodyError(where, 'a key that must not exist cannot be compared')
  return { path, prevExist: prevExist ?? true, prevIndex, prevValue, unchangedSince }
}

function parseChange(change: ChangeBody, where: string, limits: HttpLimits, wallMs: number): TransactionChange {
  const { action, key, prevIndex, prevValue, dir = false, recursive = false } = change
  const path = parseKeyPath(key, where, limits)
  const comparison =
    prevIndex === undefined && prevValue === undefined
      ? undefined
      : { prevIndex: prevIndex ?? 0, prevValue: prevValue ?? '' }
  if (action === 'set') return parseSet(change, { where, path, dir, comparison }, limits, wallMs)
  if (comparison === undefined) return { kind: 'delete', path, dir, recursive }
  if (dir || recursive) throw invalidBodyError(where, 'a directory cannot be compared in a change; use a condition')
  return { kind: 'compareAndDelete', path, ...comparison }
}

interface ChangeTarget {
  readonly where: string
  readonly path: string
  readonly dir: boolean
  readonly comparison: { readonly prevIndex: number; readonly prevValue: string } | undefined
}

function parseSet(
  { value: given, ttl: seconds, refresh = false, prevExist }: ChangeBody,
  { where, path, dir, comparison }: ChangeTarget,
  limits: HttpLimits,
  wallMs: number,
): TransactionChange {
  if (given === undefined && !dir && !refresh) throw invalidBodyError(where, '"value" is missing')
  if (given !== undefined && (dir || refresh))
    throw invalidBodyError(where, `a ${dir ? 'directory' : 'refresh'} has no "value"`)
  if (refresh && (seconds === undefined || prevExist === false))
    throw invalidBodyError(where, 'a refresh needs "ttl", and a key that exists')
  if (comparison !== undefined && (dir || prevExist === false))
    throw invalidBodyError(where, 'only a value that exists can be compared')
  const value = given ?? ''
  const tooLong = exceededValueLimit(value, limits.valueBytesMax)
  if (tooLong !== undefined) throw invalidBodyError(where, tooLong.cause)
  const ttl = seconds === undefined ? undefined : makeTtl(seconds, wallMs)
  if (comparison !== undefined) return { kind: 'compareAndSwap', path, value, ttl, refresh, ...comparison }
  if (prevExist === true) return { kind: 'update', path, value, ttl, refresh }
  if (prevExist === false) return { kind: 'create', path, value, dir, ttl, inOrder: false }
  return { kind: 'set', path, value, dir, ttl, refresh }
}

type DirectoryTrie = Map<string, DirectoryTrie>

/** Counts the directories in a trie of path segments, because their full paths could take a hundred times the memory of the request. */
function hasMoreDirectories(changes: readonly TransactionChange[], countMax: number): boolean {
  const root: DirectoryTrie = new Map()
  let count = 0
  for (const { kind, path } of changes) {
    const segments = path.split('/').slice(1)
    const last = segments.pop() as string
    let names = root
    for (const name of segments) {
      if (!names.has(name)) {
        names.set(name, new Map())
        count += 1
      }
      names = names.get(name) as DirectoryTrie
    }
    if (count > countMax) return true
    // A later change would recreate these directories, so they count again.
    if (kind === 'delete') names.delete(last)
  }
  return false
}
