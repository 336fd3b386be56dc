/**
 * The body of a transaction → its command, or the first thing that is wrong with it.
 *
 * Owns: the fields, and which of them go together. A change means what the PUT or DELETE with the same parameters means. But what those
 * would ignore is refused here.
 */
import { TRANSACTION_LIMITS } from '../../api.ts'
import type { KeyCondition, TransactionChange, TransactionCommand } from '../../store/command.ts'
import { parentPath, ROOT } from '../../store/path.ts'
import { exceededValueLimit } from '../keys/key-limits.ts'
import { makeTtl } from '../keys/parse.ts'
import type { HttpLimits } from '../limits.ts'
import { Fields } from './fields.ts'

/** Over a century. */
const TTL_SECONDS_MAX = 4_000_000_000

const CONDITION_FIELDS = ['key', 'prevExist', 'prevIndex', 'prevValue', 'unchangedSince']
const SET_FIELDS = ['action', 'key', 'value', 'dir', 'ttl', 'refresh', 'prevExist', 'prevIndex', 'prevValue']
const DELETE_FIELDS = ['action', 'key', 'dir', 'recursive', 'prevIndex', 'prevValue']

/** @param wallMs now, for what clients will see as `expiration`. @throws Refused */
export function readTransaction(body: unknown, limits: HttpLimits, wallMs: number): TransactionCommand {
  const { conditionsMax, changesMax, unchangedMax, directoriesMax } = TRANSACTION_LIMITS
  const fields = new Fields(body, 'the body', ['conditions', 'changes', 'note'])
  const conditions = fields
    .list('conditions', conditionsMax)
    .map((one, at) => readCondition(new Fields(one, `conditions[${at}]`, CONDITION_FIELDS), limits))
  const changes = fields.list('changes', changesMax).map((one, at) => readChange(one, `changes[${at}]`, limits, wallMs))
  if (changes.length === 0) throw fields.wrong('"changes" must hold at least one change')
  if (conditions.filter(({ unchangedSince }) => unchangedSince !== undefined).length > unchangedMax) {
    throw fields.wrong(`at most ${unchangedMax} conditions may have "unchangedSince"`)
  }
  if (hasMoreDirectories(changes, directoriesMax)) {
    throw fields.wrong(`the keys of the changes lie in more than ${directoriesMax} directories`)
  }
  return { kind: 'transaction', conditions, changes, note: readNote(fields) }
}

export function readNote(fields: Fields): string {
  const { noteCharsMax } = TRANSACTION_LIMITS
  const note = fields.text('note') ?? ''
  if (note.length > noteCharsMax)
    throw fields.wrong(`"note" is too long: at most ${noteCharsMax} characters are allowed`)
  return note
}

function readCondition(fields: Fields, limits: HttpLimits): KeyCondition {
  const path = fields.path(limits)
  const prevExist = fields.flag('prevExist')
  const prevIndex = fields.whole('prevIndex', 1)
  const prevValue = fields.text('prevValue')
  const unchangedSince = fields.whole('unchangedSince')
  const compares = prevIndex !== undefined || prevValue !== undefined || unchangedSince !== undefined
  if (prevExist === undefined && !compares)
    throw fields.wrong('expected prevExist, prevIndex, prevValue or unchangedSince')
  if (prevExist === false && compares) throw fields.wrong('a key that must not exist cannot be compared')
  return { path, prevExist: prevExist ?? true, prevIndex, prevValue, unchangedSince }
}

function readChange(value: unknown, where: string, limits: HttpLimits, wallMs: number): TransactionChange {
  const action = (value as { readonly action?: unknown } | null)?.action
  const fields = new Fields(value, where, action === 'delete' ? DELETE_FIELDS : SET_FIELDS)
  if (action !== 'set' && action !== 'delete') {
    throw fields.wrong(
      '"action" must be "set" or "delete"; add prevExist, prevIndex or prevValue to create, update or compare',
    )
  }
  const path = fields.path(limits)
  const prevValue = fields.text('prevValue')
  if (prevValue === '') throw fields.wrong('"prevValue" cannot be empty in a change; a condition can compare with that')
  const prevIndex = fields.whole('prevIndex', 1)
  const compared =
    prevIndex === undefined && prevValue === undefined
      ? undefined
      : { prevIndex: prevIndex ?? 0, prevValue: prevValue ?? '' }
  const dir = fields.flag('dir') ?? false
  if (action === 'set') return readSet(fields, { path, dir, compared }, limits, wallMs)
  const recursive = fields.flag('recursive') ?? false
  if (compared === undefined) return { kind: 'delete', path, dir, recursive }
  if (dir || recursive) throw fields.wrong('a directory cannot be compared in a change; use a condition')
  return { kind: 'compareAndDelete', path, ...compared }
}

interface Target {
  readonly path: string
  readonly dir: boolean
  readonly compared: { readonly prevIndex: number; readonly prevValue: string } | undefined
}

function readSet(
  fields: Fields,
  { path, dir, compared }: Target,
  limits: HttpLimits,
  wallMs: number,
): TransactionChange {
  const given = fields.text('value')
  const seconds = fields.whole('ttl', 0, TTL_SECONDS_MAX)
  const refresh = fields.flag('refresh') ?? false
  const prevExist = fields.flag('prevExist')
  if (given === undefined && !dir && !refresh) throw fields.wrong('"value" is missing')
  if (given !== undefined && (dir || refresh)) throw fields.wrong(`a ${dir ? 'directory' : 'refresh'} has no "value"`)
  if (refresh && (seconds === undefined || prevExist === false))
    throw fields.wrong('a refresh needs "ttl", and a key that exists')
  if (compared !== undefined && (dir || prevExist === false))
    throw fields.wrong('only a value that exists can be compared')
  const value = given ?? ''
  const tooLong = exceededValueLimit(value, limits.valueBytesMax)
  if (tooLong !== undefined) throw fields.wrong(tooLong.cause)
  const ttl = seconds === undefined ? undefined : makeTtl(seconds, wallMs)
  if (compared !== undefined) return { kind: 'compareAndSwap', path, value, ttl, refresh, ...compared }
  if (prevExist === true) return { kind: 'update', path, value, ttl, refresh }
  if (prevExist === false) return { kind: 'create', path, value, dir, ttl, inOrder: false }
  return { kind: 'set', path, value, dir, ttl, refresh }
}

function hasMoreDirectories(changes: readonly TransactionChange[], countMax: number): boolean {
  const directories = new Set<string>()
  for (const { path } of changes) {
    for (let above = parentPath(path); above !== ROOT && !directories.has(above); above = parentPath(above)) {
      directories.add(above)
    }
    if (directories.size > countMax) return true
  }
  return false
}
