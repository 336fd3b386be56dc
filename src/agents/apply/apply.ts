/**
 * Writes a plan as one transaction, unless the prefix has changed since it was compared. The transaction includes the shapes: hidden keys
 * that record the lists, order and types of a document.
 *
 * If the response is lost, the transaction is sent again, and the history shows whether it was applied. That is safe, because its condition
 * holds at most once.
 */

import { ErrorCode, TRANSACTION_LIMITS } from '../../api.ts'
import { ApiError, ClientError } from '../../client/errors.ts'
import { type TxnChange, type TxnCondition, TxnError } from '../../client/keys/changes.ts'
import { readStoredDocument, type StoredDocument } from '../../client/keys/document.ts'
import type { Keys } from '../../client/keys/keys.ts'
import { isWithin, parentOf } from '../../document/node.ts'
import { backoffMs, pause } from '../../platform/backoff.ts'
import { ConfigError } from './errors.ts'
import { STORED_KEYS_MAX } from './limits.ts'
import { type ApplyPlan, planApply } from './plan.ts'
import type { DesiredKeys } from './source.ts'
import { dropUnrelatedKeys } from './unrelated-keys.ts'

/** After this many attempts with an unknown outcome, the last error is thrown. */
const ATTEMPTS_MAX = 5
const BACKOFF_MS = { min: 200, max: 2_000 } as const

type ApplyClient = Pick<Keys, 'get' | 'txn' | 'history'>

export interface Comparison {
  readonly desired: DesiredKeys
  readonly stored: StoredDocument
  /** Whether keys that only the store has are removed. */
  readonly prune: boolean
  readonly plan: ApplyPlan
  /** Additional conditions. If one fails, `apply` throws `GuardFailedError`. */
  readonly guards?: readonly TxnCondition[]
}

export class GuardFailedError extends Error {}

export interface AppliedTxn {
  /** The index of the transaction's last change. Each change takes one index. */
  readonly index: number
  readonly keys: readonly string[]
}

/** @throws ConfigError; ClientError. */
export async function compare(client: ApplyClient, desired: DesiredKeys, prune: boolean): Promise<Comparison> {
  const stored = await readStoredDocument(client, desired.prefix, {
    keysMax: STORED_KEYS_MAX,
    hidden: [...desired.keys.keys()].filter((key) => /\/_[^/]*$/.test(key)),
    mayHaveShape: (directory) => prune || desired.keys.has(directory),
    trim: prune ? undefined : (root, shapes) => dropUnrelatedKeys(root, desired, shapes),
  })
  requireDirectory(desired.prefix, stored)
  return { desired, stored, prune, plan: planApply(desired, stored, prune) }
}

/** @throws ConfigError */
export function requireDirectory(prefix: string, { root }: StoredDocument): void {
  if (root !== undefined && root.dir !== true)
    throw new ConfigError('MUSTER_CONFIG_MISFIT', `${prefix} is a value, and a prefix has to be a directory`)
}

/**
 * A user who may write the keys can apply them, even if permissions or limits prevent writing a shape. `warn` is called in that case.
 *
 * @returns the transaction. Undefined if none was needed or it could not be identified; the store matches the file in either case. @throws
 * ConfigError; ClientError.
 */
export async function apply(
  client: ApplyClient,
  comparison: Comparison,
  note: string,
  warn?: (message: string) => void,
): Promise<AppliedTxn | undefined> {
  const { desired, plan } = comparison
  if (plan.changes.length > TRANSACTION_LIMITS.changesMax) {
    const problem = `${plan.changes.length} changes are more than the ${TRANSACTION_LIMITS.changesMax} of one transaction`
    throw new ConfigError('MUSTER_CONFIG_MISFIT', `${problem}; apply it in parts, or use muster import`)
  }
  try {
    return await commit(client, comparison, note)
  } catch (error) {
    const isRefusal = error instanceof ApiError && error.definite && [400, 401, 413].includes(error.status)
    if (!isRefusal || plan.shapeChanges.length === 0) throw error
    const insidePrefix = plan.shapeChanges.filter(({ key }) => isWithin(desired.prefix, key))
    const shapeChanges = insidePrefix.length < plan.shapeChanges.length ? insidePrefix : []
    if (plan.changes.length + shapeChanges.length === 0 && !plan.lacksOnlyShape) throw error
    const applied = await apply(client, { ...comparison, plan: { ...plan, shapeChanges } }, note, warn)
    const skippedDirs = plan.shapeChanges
      .filter((change) => !shapeChanges.includes(change))
      .map(({ key }) => parentOf(key))
    warn?.(
      `the keys are written, but the lists, order and types of ${skippedDirs.join(', ')} are not: ${error.message}`,
    )
    return applied
  }
}

async function commit(client: ApplyClient, comparison: Comparison, note: string): Promise<AppliedTxn | undefined> {
  const { desired, stored, prune, plan } = comparison
  const planConditions = conditionsOf(comparison)
  const guards = comparison.guards?.slice(0, Math.max(0, TRANSACTION_LIMITS.unchangedMax - planConditions.length)) ?? []
  const conditions = [...guards, ...planConditions]
  for (const { key } of plan.shapeChanges) {
    const prevIndex = stored.shapeIndexes.get(parentOf(key))
    conditions.push(prevIndex === undefined ? { key, prevExist: false } : { key, prevIndex })
  }
  const capacity = TRANSACTION_LIMITS.changesMax - plan.changes.length - plan.shapeChanges.length
  let emptied = plan.emptiedDirs.slice(0, Math.max(0, capacity))
  for (let lostResponses = 0; ;) {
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
        if (lostResponses === 0 && error.position < guards.length) throw new GuardFailedError()
        if (lostResponses > 0 && (await compare(client, desired, prune)).plan.differences.length === 0)
          return findAppliedTxn(client, keys, stored.index, note)
        const outcome =
          lostResponses > 0
            ? 'An earlier attempt got no answer: look at muster history'
            : 'Nothing was written; run the command again'
        throw new ConfigError(
          'MUSTER_CONFIG_CHANGED',
          `somebody has changed ${desired.prefix} since it was compared. ${outcome}`,
        )
      }
      const nonEmptyDir =
        error instanceof TxnError && error.code === ErrorCode.directoryNotEmpty
          ? emptied[error.position - plan.changes.length]
          : undefined
      if (nonEmptyDir !== undefined) emptied = emptied.filter((key) => !`${nonEmptyDir}/`.startsWith(`${key}/`))
      else if (error.definite || ++lostResponses === ATTEMPTS_MAX) throw error
      else await pause(backoffMs(lostResponses, BACKOFF_MS.max, BACKOFF_MS.min))
    }
  }
}

/** Finds a transaction whose response was lost, so that it can still be reverted. */
async function findAppliedTxn(
  client: ApplyClient,
  keys: readonly string[],
  after: number,
  note: string,
): Promise<AppliedTxn | undefined> {
  const page = await client.history(keys[0] as string, { limit: 1, quorum: true }).catch(() => undefined)
  const applied = page?.events[0]?.transaction
  return applied !== undefined && applied.firstIndex > after && (applied.note ?? '') === note
    ? { index: applied.lastIndex, keys }
    : undefined
}

/** Some key below the root is always being written. So for the prefix `/`, only the top-level keys that the plan touches are guarded. */
function conditionsOf({ desired, stored, plan }: Comparison): readonly TxnCondition[] {
  const unchanged = (key: string, exists: boolean): TxnCondition =>
    exists ? { key, unchangedSince: stored.index } : { key, prevExist: false }
  const topLevelKeys = new Set(plan.changes.map(({ key }) => `/${key.split('/')[1]}`))
  const existing = [...topLevelKeys].filter((key) => stored.keys.has(key))
  if (desired.prefix !== '/' || existing.length > TRANSACTION_LIMITS.unchangedMax)
    return [unchanged(desired.prefix, stored.root !== undefined)]
  return [...topLevelKeys].map((key) => unchanged(key, stored.keys.has(key)))
}
