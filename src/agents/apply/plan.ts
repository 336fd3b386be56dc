/**
 * Computes the difference between a file and the store, as the ordered changes of one transaction. `plan-shapes.ts` plans the changes to
 * shapes: the hidden keys that record the lists, order and types of a document.
 *
 * Keys with a TTL are never pruned: they are registrations, which no file lists.
 */
import type { TxnChange } from '../../client/keys/changes.ts'
import { documentOf, type StoredDocument } from '../../client/keys/document.ts'
import { type DocumentNode, type KeyValues, parentOf, selfAndAncestors, walk } from '../../document/node.ts'
import { shapeAt } from '../../document/shape.ts'
import type { KeyEntry } from './entries.ts'
import { ConfigError } from './errors.ts'
import { keepSpellings, type NodesByPath, planShapes } from './plan-shapes.ts'
import type { DesiredKeys } from './source.ts'

/** The difference in one key, for display. */
export interface KeyDifference {
  readonly key: string
  readonly kind: 'added' | 'changed' | 'removed'
  /** Undefined if the key is absent or a directory. */
  readonly before: string | undefined
  readonly after: string | undefined
  /** A difference that the values do not show, such as a TTL or a changed type. */
  readonly remark?: string | undefined
}

export interface ApplyPlan {
  /** Sorted by key. */
  readonly differences: readonly KeyDifference[]
  readonly changes: readonly TxnChange[]
  /** The changes to shapes: the hidden keys that record the lists, order and types of a document. */
  readonly shapeChanges: readonly TxnChange[]
  /** All keys match the file, but the store has no shape for them yet. */
  readonly lacksOnlyShape: boolean
  /** Directories that seem empty after the changes, the deepest first. They may still hold hidden keys. */
  readonly emptiedDirs: readonly string[]
  /** The number of values that only the store has, and that are kept. */
  readonly storeOnlyCount: number
}

/**
 * @throws ConfigError if one side has a value where the other has a directory, unless that key is replaced; or if an empty file would prune
 * keys.
 */
export function planApply(given: DesiredKeys, stored: StoredDocument, prune: boolean): ApplyPlan {
  const { prefix } = given
  const storedNodes = new Map(walk(documentOf(prefix, stored), prefix))
  const desired = keepSpellings(given, storedNodes)
  const isPruned = prune ? () => true : replacedListFilter(desired, storedNodes)
  const replaced = findTypeConflicts(desired, stored, isPruned)
  const storeOnlyKeys = [...stored.keys].filter(
    ([key, { value, expires }]) => value !== undefined && (replaced.has(key) || (!expires && !desired.keys.has(key))),
  )
  const removed = storeOnlyKeys.map(([key]) => key).filter(isPruned)
  if (removed.length > 0 && desired.keys.size === 0) {
    const problem = `the file has no keys, as when writing it failed, and applying it would empty ${prefix}`
    throw new ConfigError('MUSTER_CONFIG_MISFIT', `${problem}; if you mean that, use muster rm --recursive`)
  }
  const conflictingDirs = [...stored.keys]
    .filter(([key, { value }]) => value === undefined && selfAndAncestors(key).some((one) => replaced.has(one)))
    .map(([key]) => key)
  const emptiedDirs = findEmptiedDirs(new Set([...removed, ...conflictingDirs]), desired, stored, isPruned)
  const written = keysToWrite(desired, stored, replaced)
  const differences: KeyDifference[] = [
    ...[...removed, ...emptyCollections(emptiedDirs, stored)].map(
      (key) => ({ key, kind: 'removed', before: stored.keys.get(key)?.value, after: undefined }) as const,
    ),
    ...written.map(([key, { value, ttl }]) => {
      const before = replaced.has(key) ? undefined : stored.keys.get(key)?.value
      const remark = ttl === undefined ? undefined : `TTL ${ttl} s`
      return { key, kind: before === undefined ? 'added' : 'changed', before, after: value, remark } as const
    }),
  ]
  const keys = keysAfter(desired, stored, [...removed, ...conflictingDirs, ...emptiedDirs])
  const shapes = planShapes(desired, stored, { keys, changesKeys: differences.length > 0, prune })
  const hasShape = shapeAt(stored.shapes, prefix) !== undefined
  const remarks = hasShape || differences.length === 0 ? remarksAsDifferences(shapes.remarks, differences) : []
  return {
    differences: [...differences, ...remarks].sort((a, b) => Number(a.key > b.key) - Number(a.key < b.key)),
    changes: [
      ...removed.map((key) => ({ action: 'delete', key }) as const),
      ...shapes.changes.filter(({ action }) => action === 'delete'),
      ...conflictingDirs.toReversed().map((key) => ({ action: 'delete', key, dir: true }) as const),
      ...written.map(
        ([key, { value, ttl }]) =>
          ({ action: 'set', key, ttl, ...(value === undefined ? { dir: true } : { value }) }) as const,
      ),
    ],
    shapeChanges: shapes.changes.filter(({ action }) => action === 'set'),
    lacksOnlyShape: !hasShape && differences.length === 0,
    emptiedDirs,
    storeOnlyCount: storeOnlyKeys.length - removed.length + stored.omittedCount,
  }
}

/** A list is replaced as a whole, whether it is in the file or in the store. Returns a test for whether a key is inside such a list. */
function replacedListFilter({ prefix, document }: DesiredKeys, storedNodes: NodesByPath): (key: string) => boolean {
  if (document === undefined || (document.type === 'map' && document.children.length === 0)) return () => false
  const top = storedNodes.get(prefix)
  if (top !== undefined && top.children.length > 0 && top.type !== document.type) {
    const problem = `${prefix} is a ${top.type} in the store and a ${document.type} in the file`
    // Numeric names address the items of a list. Before shapes existed, they were the only sign of a list.
    const numbered = [...top.children, ...document.children].every(({ key }) => /^\d+(\/|$)/.test(key))
    if (!numbered) throw new ConfigError('MUSTER_CONFIG_MISFIT', `${problem}; --prune replaces it`)
  }
  const isList = ([path, { type, children }]: readonly [string, DocumentNode]): boolean =>
    type === 'list' || (storedNodes.get(path)?.type === 'list' && !children.some(({ key }) => /^\d+(\/|$)/.test(key)))
  const lists = new Set([...walk(document, prefix)].filter(isList).map(([path]) => path))
  return (key) => selfAndAncestors(key).some((path) => lists.has(path))
}

/** Returns the keys where one side has a value and the other a directory. */
function findTypeConflicts(
  desired: DesiredKeys,
  stored: StoredDocument,
  isPruned: (key: string) => boolean,
): ReadonlySet<string> {
  const conflicts = new Set<string>()
  for (const [key, { value }] of desired.keys) {
    if (!stored.keys.has(key) || (stored.keys.get(key)?.value === undefined) === (value === undefined)) continue
    conflicts.add(key)
    if (isPruned(key)) continue
    const [inStore, inFile] = value === undefined ? ['a value', 'a directory'] : ['a directory', 'a value']
    throw new ConfigError(
      'MUSTER_CONFIG_MISFIT',
      `${key} is ${inStore} in the store and ${inFile} in the file; --prune replaces it`,
    )
  }
  return conflicts
}

function keysToWrite(
  desired: DesiredKeys,
  stored: StoredDocument,
  replaced: ReadonlySet<string>,
): readonly [string, KeyEntry][] {
  const parents = new Set([...desired.keys.keys()].map(parentOf))
  return [...desired.keys].filter(([key, { value, ttl }]) => {
    const now = replaced.has(key) ? undefined : stored.keys.get(key)
    if (value === undefined) return now === undefined && (ttl !== undefined || !parents.has(key))
    // If the parent directory has a TTL, writing the key again would not make it permanent.
    return (
      now?.value !== value || (now.expires && ttl === undefined && stored.keys.get(parentOf(key))?.expires !== true)
    )
  })
}

function findEmptiedDirs(
  gone: ReadonlySet<string>,
  desired: DesiredKeys,
  stored: StoredDocument,
  isPruned: (key: string) => boolean,
): readonly string[] {
  const occupied = new Set<string>()
  const emptiedDirs: string[] = []
  for (const [key, { value, expires }] of [...stored.keys].reverse()) {
    if (gone.has(key)) continue
    if (value === undefined && !expires && !occupied.has(key) && !desired.keys.has(key) && isPruned(key))
      emptiedDirs.push(key)
    else occupied.add(parentOf(key))
  }
  return emptiedDirs
}

/**
 * Returns the emptied directories that came from `{}` or `[]` in a file. Any other directory that looks empty may hold a hidden lock, and
 * would then always show as a difference.
 */
function emptyCollections(emptiedDirs: readonly string[], { shapes, keys }: StoredDocument): readonly string[] {
  const described = new Map([...shapes].flatMap(([directory, shape]) => [...walk(shape, directory)]))
  const parents = new Set([...keys.keys()].map(parentOf))
  return emptiedDirs.filter((key) => described.has(key) && !parents.has(key))
}

function keysAfter(desired: DesiredKeys, stored: StoredDocument, gone: readonly string[]): KeyValues {
  const keys = new Map<string, string | undefined>([[desired.prefix, undefined]])
  for (const [key, { value, expires }] of stored.keys) if (!expires) keys.set(key, value)
  for (const key of gone) keys.delete(key)
  for (const [key, { value }] of desired.keys) keys.set(key, value)
  return keys
}

/** Drops remarks on a key that changes anyway, or on a directory that gains or loses a key, since those are already shown. */
function remarksAsDifferences(
  remarks: ReadonlyMap<string, string>,
  differences: readonly KeyDifference[],
): readonly KeyDifference[] {
  const explained = new Set(differences.flatMap(({ key, kind }) => (kind === 'changed' ? key : selfAndAncestors(key))))
  return [...remarks]
    .filter(([key]) => !explained.has(key))
    .map(([key, remark]) => ({ key, kind: 'changed', before: undefined, after: undefined, remark }))
}
