/**
 * Takes back all configuration changes below some paths after a store index, for `muster revert PATH --to INDEX`.
 *
 * It is one transaction, so that no program gets a state in between. The member's reverts cannot do this: each takes back one whole
 * transaction, with its keys outside the paths. A shape is the hidden key that records the lists, order and types of a document.
 *
 * The console runs this too, so it imports nothing of Node.js.
 */
import { ErrorCode, TRANSACTION_LIMITS } from '../../api.ts'
import { childrenByName, type DocumentNode, isWithin, joinKey, parentOf } from '../../document/node.ts'
import { decodeShape, encodeShape, isShapeKey, shapeKey } from '../../document/shape.ts'
import { ApiError } from '../errors.ts'
import { type Committed, type PlannedChange, type Txn, type TxnCondition, TxnError } from './changes.ts'
import { type ChangeScope, isInScope } from './newest-change.ts'
import type { NodeJson } from './node.ts'
import { type HistorySource, isDenied, reachesBack } from './past-events.ts'
import { HIDDEN_SEARCHES_MAX, PastKeys } from './past-keys.ts'

const MISSING_CODES: readonly number[] = [ErrorCode.keyNotFound, ErrorCode.notDirectory]

export type RevertScope = ChangeScope & { readonly after: number }
type Warn = (message: string) => void

/** The requests that a revert needs. `Keys` has them. */
export interface RevertClient extends HistorySource {
  /** @throws ApiError if the key is missing. */
  get(
    path: string,
    options: { recursive: true; quorum: true },
  ): Promise<{ readonly node: NodeJson; readonly index: number }>
  txn(txn: Txn): Promise<Committed>
}

export interface RevertToPlan {
  readonly scope: RevertScope
  /** In the order in which they are written. */
  readonly changes: readonly PlannedChange[]
  /** The `modifiedIndex` that each existing key had when the plan was made. */
  readonly indexes: ReadonlyMap<string, number | undefined>
}

/** @throws RangeError if the old values are not known, or are too many; ClientError. */
export async function planRevertTo(client: RevertClient, scope: RevertScope, warn: Warn): Promise<RevertToPlan> {
  const { paths, after } = scope
  const now = new CurrentKeys(client)
  // List before reading the history, so that the history has every write that the listing shows.
  for (const path of paths) await now.list(path)
  if (after > now.index)
    throw new RangeError(`the store has only reached index ${now.index}; give an index that muster history shows`)
  const past = new PastKeys(client, scope)
  await past.read(now.index + 1, async (key) => (await now.readHidden(key))?.value)
  for (const key of [...past.contents.keys(), ...[...past.shapes.keys()].map(shapeKey)])
    if (key.includes('/_')) await now.readHidden(key)
  requireOldValues(scope, past, now)
  if (!(await reachesBack(client, paths, after)))
    warn(`the history may not reach back to index ${after}; keys that were deleted before it begins stay deleted`)
  if (past.hasSkippedHidden)
    warn(
      `types and hidden keys were only looked up in ${HIDDEN_SEARCHES_MAX} places; check the result with muster export`,
    )
  const changes = [...keyChanges(scope, past, now), ...shapeChanges(scope, past, now)].sort(
    (a, b) => stageOf(a) - stageOf(b),
  )
  if (changes.length > TRANSACTION_LIMITS.changesMax)
    throw new RangeError(`${changes.length} changes are more than one transaction holds; revert smaller paths`)
  return { scope, changes, indexes: new Map(changes.map(({ key }) => [key, now.nodes.get(key)?.modifiedIndex])) }
}

/** @returns undefined if nothing had to be written. @throws ApiError 101 if a key has changed since the plan was made; ClientError. */
export async function commitRevertTo(
  client: RevertClient,
  { scope, changes: planned, indexes }: RevertToPlan,
  note: string,
  warn: Warn,
): Promise<Committed | undefined> {
  let deniedShape: string | undefined
  for (let changes = planned; changes.length > 0;) {
    const conditions = changes.map(({ key }): TxnCondition => {
      const prevIndex = indexes.get(key)
      return prevIndex === undefined ? { key, prevExist: false } : { key, prevIndex }
    })
    try {
      const result = await client.txn({
        conditions,
        changes: changes.map(({ prevValue: _, ...change }) => change),
        note,
      })
      if (deniedShape !== undefined)
        warn(`you may not write ${deniedShape}, so the lists, order and types that it records stay as they are`)
      return result
    } catch (error) {
      const key = (error instanceof TxnError && changes[error.position]?.key) || ''
      if (error instanceof TxnError && error.part === 'condition') {
        const reason = `${key} has changed meanwhile, so nothing was written; run the command again`
        throw new ApiError(412, ErrorCode.compareFailed, 'Compare failed', reason, error.index)
      }
      // A listing does not show hidden keys, so a directory may only seem to become empty.
      const isFilled = error instanceof TxnError && error.code === ErrorCode.directoryNotEmpty
      const skipped = changes.filter((change) =>
        isFilled ? change.action === 'delete' && isWithin(change.key, key) : !isInScope(scope, change.key),
      )
      if (skipped.length === 0 || !(isFilled || (isDenied(error) && skipped.length < changes.length))) throw error
      if (!isFilled) deniedShape = skipped[0]?.key
      changes = changes.filter((change) => !skipped.includes(change))
    }
  }
  return undefined
}

class CurrentKeys {
  /** The store index of the last listing. */
  index = 0
  readonly nodes = new Map<string, NodeJson>()
  /** The keys that have a TTL, or are in a directory that has one. */
  readonly expiring = new Set<string>()
  readonly #client: RevertClient

  constructor(client: RevertClient) {
    this.#client = client
  }

  async list(path: string): Promise<void> {
    // With the slash, a permission on `/app/*` covers the listing as well as one on `/app*`.
    this.index = await this.#read(joinKey(path, ''))
  }

  async readHidden(key: string): Promise<NodeJson | undefined> {
    if (!this.nodes.has(key)) await this.#read(key)
    return this.nodes.get(key)
  }

  /** @returns the store index. */
  async #read(path: string): Promise<number> {
    try {
      const { node, index } = await this.#client.get(path, { recursive: true, quorum: true })
      this.#collect(node)
      return index
    } catch (error) {
      if (error instanceof ApiError && MISSING_CODES.includes(error.code)) return error.index
      throw error
    }
  }

  #collect(node: NodeJson): void {
    const { key = '/', expiration, nodes = [] } = node
    this.nodes.set(key, node)
    if (expiration !== undefined || this.expiring.has(parentOf(key))) this.expiring.add(key)
    for (const child of nodes) this.#collect(child)
  }
}

/** Reverting only the other keys would look complete, and would leave a state that never existed. */
function requireOldValues(scope: RevertScope, past: PastKeys, now: CurrentKeys): void {
  const unexplained = [...now.nodes].flatMap(([key, { dir, modifiedIndex = 0 }]) =>
    dir !== true && modifiedIndex > scope.after && isInScope(scope, key) && !past.contents.has(key) ? key : [],
  )
  const key = [...past.unknown, ...unexplained].find((one) => !now.expiring.has(one) && !isShapeKey(one))
  if (key === undefined) return
  const why = 'it does not reach back so far, or was purged, or a deleted directory was too large'
  throw new RangeError(
    `nothing was written: the history lacks what ${key} held at index ${scope.after}: ${why}. Apply the values that you want, or leave that key out with --except`,
  )
}

function keyChanges(scope: RevertScope, past: PastKeys, now: CurrentKeys): readonly PlannedChange[] {
  const sets: PlannedChange[] = []
  for (const [key, content] of past.contents) {
    const node = now.nodes.get(key)
    if (content !== undefined && !now.expiring.has(key) && (node === undefined || valueIn(node) !== content.value))
      sets.push({ action: 'set', key, ...content, ...prevValueOf(node) })
  }
  const refilled = new Set(sets.map(({ key }) => parentOf(key)))
  const deleted = new Set<string | undefined>()
  const isSurplus = (key: string, { dir, createdIndex = 0, nodes = [] }: NodeJson): boolean => {
    const content = past.contents.get(key)
    if (dir !== true) return past.contents.has(key) && content === undefined
    if (content !== undefined) return content.value !== undefined
    // Agents take a followed directory that is missing for an accident, and keep its values.
    if (scope.paths.includes(key) || refilled.has(key)) return false
    return createdIndex > scope.after && nodes.every((child) => deleted.has(child.key))
  }
  const deletes: PlannedChange[] = []
  // Children come before their directory.
  for (const [key, node] of [...now.nodes].sort(([a], [b]) => (a < b ? 1 : -1))) {
    if (now.expiring.has(key) || !isInScope(scope, key) || !isSurplus(key, node)) continue
    deleted.add(key)
    deletes.push({ action: 'delete', key, ...(node.dir === true && { dir: true }), ...prevValueOf(node) })
  }
  return [...deletes, ...sets.sort((a, b) => (a.key < b.key ? -1 : 1))]
}

/** Keys are deleted before their directories. Within a stage shapes stay last, because the history shows one that begins a transaction. */
function stageOf({ action, dir }: PlannedChange): number {
  return action === 'set' ? 2 : Number(dir === true)
}

function shapeChanges(scope: RevertScope, past: PastKeys, now: CurrentKeys): readonly PlannedChange[] {
  return [...past.shapes].flatMap(([directory, old]): PlannedChange | [] => {
    const key = shapeKey(directory)
    const node = now.nodes.get(key)
    const shape = revertedPart(scope, directory, decodeShape(old), decodeShape(node?.value))
    const value = shape && encodeShape(shape)
    if (value === node?.value) return []
    return { key, ...(value === undefined ? { action: 'delete' } : { action: 'set', value }), ...prevValueOf(node) }
  })
}

/** Takes the old shape for the keys of the scope, and the current one for all others. */
function revertedPart(
  scope: RevertScope,
  path: string,
  old: DocumentNode | undefined,
  current: DocumentNode | undefined,
): DocumentNode | undefined {
  const [wanted, other] = isInScope(scope, path) ? [old, current] : [current, old]
  const top = wanted ?? other
  const hasBorderBelow = [...scope.paths, ...(scope.except ?? [])].some((one) => one !== path && isWithin(path, one))
  if (top === undefined || !hasBorderBelow) return wanted
  const [oldChildren, currentChildren] = [old, current].map((node) => node && childrenByName(node))
  const all = new Map([...top.children, ...(other?.children ?? [])].map(({ name, key }) => [name, key]))
  const children = [...all].flatMap(
    ([name, key]) => revertedPart(scope, joinKey(path, key), oldChildren?.get(name), currentChildren?.get(name)) ?? [],
  )
  return wanted === undefined && children.length === 0 ? undefined : { ...top, children }
}

function valueIn({ dir, value = '' }: NodeJson): string | undefined {
  return dir === true ? undefined : value
}

function prevValueOf(node: NodeJson | undefined): Pick<PlannedChange, 'prevValue'> {
  const prevValue = node && valueIn(node)
  return prevValue === undefined ? {} : { prevValue }
}
