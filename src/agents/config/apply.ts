/**
 * Writes a plan as one transaction, unless somebody has changed the prefix since it was compared.
 *
 * Owns: that condition, and finding out what became of a transaction whose answer was lost. Sending it again is safe, because the condition
 * holds at most once.
 */

import { ErrorCode, TRANSACTION_LIMITS } from '../../api.ts'
import { ApiError, ClientError } from '../../client/errors.ts'
import { type TxnChange, type TxnCondition, TxnError } from '../../client/keys/changes.ts'
import { readStoredDocument, type StoredDocument } from '../../client/keys/document.ts'
import type { Keys } from '../../client/keys/keys.ts'
import { isWithin, parentOf } from '../../document/node.ts'
import { backoffMs, pause } from '../../platform/backoff.ts'
import { STORED_KEYS_MAX } from './bounds.ts'
import { ConfigError } from './errors.ts'
import { type Plan, planApply } from './plan.ts'
import type { Wanted } from './source.ts'

/** After so many answers that say nothing of its fate, the last is handed on. */
const ATTEMPTS_MAX = 5
const PAUSE_MS = { min: 200, max: 2_000 } as const

type Client = Pick<Keys, 'get' | 'txn' | 'history'>

export interface Comparison {
  readonly wanted: Wanted
  readonly stored: StoredDocument
  readonly prune: boolean
  readonly plan: Plan
  /** Further conditions. If one fails, `apply` throws `Overtaken`. */
  readonly guards?: readonly TxnCondition[]
}

export class Overtaken extends Error {}

export interface Made {
  /** Of its last change. Each change takes one index. */
  readonly index: number
  readonly keys: readonly string[]
}

/** @throws ConfigError; ClientError. */
export async function compare(client: Client, wanted: Wanted, prune: boolean): Promise<Comparison> {
  const stored = await readStoredDocument(client, wanted.prefix, {
    keysMax: STORED_KEYS_MAX,
    hidden: [...wanted.keys.keys()].filter((key) => /\/_[^/]*$/.test(key)),
    mayHaveShape: (directory) => prune || wanted.keys.has(directory),
  })
  demandDirectory(wanted.prefix, stored)
  return { wanted, stored, prune, plan: planApply(wanted, stored, prune) }
}

/** @throws ConfigError */
export function demandDirectory(prefix: string, { top }: StoredDocument): void {
  if (top !== undefined && top.dir !== true)
    throw new ConfigError('MUSTER_CONFIG_MISFIT', `${prefix} is a value, and a prefix has to be a directory`)
}

/**
 * Whoever may write the keys can apply them, even if rights or limits leave no room for a shape. `warn` hears of that.
 *
 * @returns the transaction; undefined: there was none or it is not known, and the store is what the file says. @throws ConfigError; ClientError.
 */
export async function apply(
  client: Client,
  comparison: Comparison,
  note: string,
  warn?: (sentence: string) => void,
): Promise<Made | undefined> {
  const { wanted, plan } = comparison
  if (plan.changes.length > TRANSACTION_LIMITS.changesMax) {
    const problem = `${plan.changes.length} changes are more than the ${TRANSACTION_LIMITS.changesMax} of one transaction`
    throw new ConfigError('MUSTER_CONFIG_MISFIT', `${problem}; apply it in parts, or use muster import`)
  }
  try {
    return await commit(client, comparison, note)
  } catch (error) {
    const isRefusal = error instanceof ApiError && error.definite && [400, 401, 413].includes(error.status)
    if (!isRefusal || plan.shapeChanges.length === 0) throw error
    const inside = plan.shapeChanges.filter(({ key }) => isWithin(wanted.prefix, key))
    const shapeChanges = inside.length < plan.shapeChanges.length ? inside : []
    if (plan.changes.length + shapeChanges.length === 0 && !plan.lacksOnlyShape) throw error
    const made = await apply(client, { ...comparison, plan: { ...plan, shapeChanges } }, note, warn)
    const left = plan.shapeChanges.filter((change) => !shapeChanges.includes(change)).map(({ key }) => parentOf(key))
    warn?.(`the keys are written, but the lists, order and types of ${left.join(', ')} are not: ${error.message}`)
    return made
  }
}

async function commit(client: Client, comparison: Comparison, note: string): Promise<Made | undefined> {
  const { wanted, stored, prune, plan } = comparison
  const own = conditionsOf(comparison)
  const guards = comparison.guards?.slice(0, Math.max(0, TRANSACTION_LIMITS.unchangedMax - own.length)) ?? []
  const conditions = [...guards, ...own]
  for (const { key } of plan.shapeChanges) {
    const prevIndex = stored.shapeIndexes.get(parentOf(key))
    conditions.push(prevIndex === undefined ? { key, prevExist: false } : { key, prevIndex })
  }
  const room = TRANSACTION_LIMITS.changesMax - plan.changes.length - plan.shapeChanges.length
  let emptied = plan.emptied.slice(0, Math.max(0, room))
  for (let lost = 0; ; ) {
    // Shapes come last: the history shows one only if it is the first change of its transaction.
    const changes = [
      ...plan.changes,
      ...emptied.map((key): TxnChange => ({ action: 'delete', key, dir: true })),
      ...plan.shapeChanges,
    ]
    if (changes.length === 0) return undefined
    const keys = changes.map(({ key }) => key)
    try {
      return { index: (await client.txn({ conditions, changes, note })).index, keys }
    } catch (error) {
      if (!(error instanceof ClientError)) throw error
      if (error instanceof TxnError && error.part === 'condition') {
        if (lost === 0 && error.position < guards.length) throw new Overtaken()
        if (lost > 0 && (await compare(client, wanted, prune)).plan.differences.length === 0)
          return madeAt(client, keys, stored.index, note)
        const outcome =
          lost > 0
            ? 'An earlier attempt got no answer: look at muster history'
            : 'Nothing was written; run the command again'
        throw new ConfigError(
          'MUSTER_CONFIG_CHANGED',
          `somebody has changed ${wanted.prefix} since it was compared. ${outcome}`,
        )
      }
      const occupied =
        error instanceof TxnError && error.code === ErrorCode.directoryNotEmpty
          ? emptied[error.position - plan.changes.length]
          : undefined
      if (occupied !== undefined) emptied = emptied.filter((key) => !`${occupied}/`.startsWith(`${key}/`))
      else if (error.definite || ++lost === ATTEMPTS_MAX) throw error
      else await pause(backoffMs(lost, PAUSE_MS.max, PAUSE_MS.min))
    }
  }
}

/** Finds a transaction whose answer was lost, so that it can still be taken back. */
async function madeAt(client: Client, keys: readonly string[], after: number, note: string): Promise<Made | undefined> {
  const page = await client.history(keys[0] as string, { limit: 1, quorum: true }).catch(() => undefined)
  const made = page?.events[0]?.transaction
  return made !== undefined && made.firstIndex > after && (made.note ?? '') === note
    ? { index: made.lastIndex, keys }
    : undefined
}

/** Something is always being written somewhere below the root. There only the directories that the plan touches are guarded. */
function conditionsOf({ wanted, stored, plan }: Comparison): readonly TxnCondition[] {
  const unchanged = (key: string, exists: boolean): TxnCondition =>
    exists ? { key, unchangedSince: stored.index } : { key, prevExist: false }
  const tops = new Set(plan.changes.map(({ key }) => `/${key.split('/')[1]}`))
  const existing = [...tops].filter((key) => stored.keys.has(key))
  if (wanted.prefix !== '/' || existing.length > TRANSACTION_LIMITS.unchangedMax)
    return [unchanged(wanted.prefix, stored.top !== undefined)]
  return [...tops].map((key) => unchanged(key, stored.keys.has(key)))
}
