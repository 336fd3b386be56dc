/**
 * The difference between a file and the store, as the changes of one transaction.
 *
 * Owns: what differs, what is removed, and the order. Keys with a TTL are never pruned: they are registrations, which no file knows.
 */
import type { TxnChange } from '../../client/keys/changes.ts'
import { documentOf, type StoredDocument } from '../../client/keys/document.ts'
import { type DocumentNode, type KeyValues, parentOf, selfAndAncestors, walk } from '../../document/node.ts'
import { shapeAt } from '../../document/shape.ts'
import type { Entry } from './entries.ts'
import { ConfigError } from './errors.ts'
import { keepSpellings, type Nodes, planShapes } from './plan-shapes.ts'
import type { Wanted } from './source.ts'

/** One key, for people. */
export interface Difference {
  readonly key: string
  readonly kind: 'added' | 'changed' | 'removed'
  /** Undefined: nothing, or a directory. */
  readonly before: string | undefined
  readonly after: string | undefined
  /** What the values do not show: a TTL, another type. */
  readonly remark?: string | undefined
}

export interface Plan {
  /** By key. */
  readonly differences: readonly Difference[]
  readonly changes: readonly TxnChange[]
  readonly shapeChanges: readonly TxnChange[]
  /** All keys are as the file says, and there is no shape yet to differ from. */
  readonly lacksOnlyShape: boolean
  /** Directories that seem empty after the changes, the deepest first. They may still hold hidden keys. */
  readonly emptied: readonly string[]
  /** Values that only the store has, and that stay. */
  readonly extraCount: number
}

/** @throws ConfigError where one side has a value and the other a directory, unless that is replaced; for pruning by an empty file. */
export function planApply(given: Wanted, stored: StoredDocument, prune: boolean): Plan {
  const { prefix } = given
  const present = new Map(walk(documentOf(prefix, stored), prefix))
  const wanted = keepSpellings(given, present)
  const isSwept = prune ? () => true : withinLists(wanted, present)
  const replaced = misfitsOf(wanted, stored, isSwept)
  const extras = [...stored.keys].filter(
    ([key, { value, expires }]) => value !== undefined && (replaced.has(key) || (!expires && !wanted.keys.has(key))),
  )
  const removed = extras.map(([key]) => key).filter(isSwept)
  if (removed.length > 0 && wanted.keys.size === 0) {
    const problem = `the file has no keys, as when writing it failed, and applying it would empty ${prefix}`
    throw new ConfigError('MUSTER_CONFIG_MISFIT', `${problem}; if you mean that, use muster rm --recursive`)
  }
  const inTheWay = [...stored.keys]
    .filter(([key, { value }]) => value === undefined && selfAndAncestors(key).some((one) => replaced.has(one)))
    .map(([key]) => key)
  const emptied = emptiedBy(new Set([...removed, ...inTheWay]), wanted, stored, isSwept)
  const written = writtenOf(wanted, stored, replaced)
  const differences: Difference[] = [
    ...[...removed, ...emptyCollections(emptied, stored)].map(
      (key) => ({ key, kind: 'removed', before: stored.keys.get(key)?.value, after: undefined }) as const,
    ),
    ...written.map(([key, { value, ttl }]) => {
      const before = replaced.has(key) ? undefined : stored.keys.get(key)?.value
      const remark = ttl === undefined ? undefined : `TTL ${ttl} s`
      return { key, kind: before === undefined ? 'added' : 'changed', before, after: value, remark } as const
    }),
  ]
  const keys = keysAfter(wanted, stored, [...removed, ...inTheWay, ...emptied])
  const shapes = planShapes(wanted, stored, { keys, changesKeys: differences.length > 0, prune })
  const hasShape = shapeAt(stored.shapes, prefix) !== undefined
  const remarks = hasShape || differences.length === 0 ? unexplained(shapes.remarks, differences) : []
  return {
    differences: [...differences, ...remarks].sort((a, b) => Number(a.key > b.key) - Number(a.key < b.key)),
    changes: [
      ...removed.map((key) => ({ action: 'delete', key }) as const),
      ...shapes.changes.filter(({ action }) => action === 'delete'),
      ...inTheWay.toReversed().map((key) => ({ action: 'delete', key, dir: true }) as const),
      ...written.map(
        ([key, { value, ttl }]) =>
          ({ action: 'set', key, ttl, ...(value === undefined ? { dir: true } : { value }) }) as const,
      ),
    ],
    shapeChanges: shapes.changes.filter(({ action }) => action === 'set'),
    lacksOnlyShape: !hasShape && differences.length === 0,
    emptied,
    extraCount: extras.length - removed.length,
  }
}

/** A list is one thing. Whatever the file puts in its place, or puts a list in the place of, is replaced whole. */
function withinLists({ prefix, document }: Wanted, present: Nodes): (key: string) => boolean {
  if (document === undefined || (document.type === 'map' && document.children.length === 0)) return () => false
  const top = present.get(prefix)
  if (top !== undefined && top.children.length > 0 && top.type !== document.type) {
    const problem = `${prefix} is a ${top.type} in the store and a ${document.type} in the file`
    // Numbers as names reach into a list, and were its only sign before there were shapes.
    const numbered = [...top.children, ...document.children].every(({ key }) => /^\d+(\/|$)/.test(key))
    if (!numbered) throw new ConfigError('MUSTER_CONFIG_MISFIT', `${problem}; --prune replaces it`)
  }
  const isList = ([path, { type, children }]: readonly [string, DocumentNode]): boolean =>
    type === 'list' || (present.get(path)?.type === 'list' && !children.some(({ key }) => /^\d+(\/|$)/.test(key)))
  const lists = new Set([...walk(document, prefix)].filter(isList).map(([path]) => path))
  return (key) => selfAndAncestors(key).some((path) => lists.has(path))
}

/** Where one side has a value and the other a directory. */
function misfitsOf(wanted: Wanted, stored: StoredDocument, isSwept: (key: string) => boolean): ReadonlySet<string> {
  const misfits = new Set<string>()
  for (const [key, { value }] of wanted.keys) {
    if (!stored.keys.has(key) || (stored.keys.get(key)?.value === undefined) === (value === undefined)) continue
    misfits.add(key)
    if (isSwept(key)) continue
    const [there, here] = value === undefined ? ['a value', 'a directory'] : ['a directory', 'a value']
    throw new ConfigError(
      'MUSTER_CONFIG_MISFIT',
      `${key} is ${there} in the store and ${here} in the file; --prune replaces it`,
    )
  }
  return misfits
}

function writtenOf(wanted: Wanted, stored: StoredDocument, replaced: ReadonlySet<string>): readonly [string, Entry][] {
  const parents = new Set([...wanted.keys.keys()].map(parentOf))
  return [...wanted.keys].filter(([key, { value, ttl }]) => {
    const now = replaced.has(key) ? undefined : stored.keys.get(key)
    if (value === undefined) return now === undefined && (ttl !== undefined || !parents.has(key))
    // In a directory that expires, writing it again would not make it permanent.
    return (
      now?.value !== value || (now.expires && ttl === undefined && stored.keys.get(parentOf(key))?.expires !== true)
    )
  })
}

function emptiedBy(
  gone: ReadonlySet<string>,
  wanted: Wanted,
  stored: StoredDocument,
  isSwept: (key: string) => boolean,
): readonly string[] {
  const occupied = new Set<string>()
  const emptied: string[] = []
  for (const [key, { value, expires }] of [...stored.keys].reverse()) {
    if (gone.has(key)) continue
    if (value === undefined && !expires && !occupied.has(key) && !wanted.keys.has(key) && isSwept(key))
      emptied.push(key)
    else occupied.add(parentOf(key))
  }
  return emptied
}

/** The `{}` and `[]` of a file. Another directory that looks empty may hold a lock, and would then differ for ever. */
function emptyCollections(emptied: readonly string[], { shapes, keys }: StoredDocument): readonly string[] {
  const described = new Map([...shapes].flatMap(([directory, shape]) => [...walk(shape, directory)]))
  const parents = new Set([...keys.keys()].map(parentOf))
  return emptied.filter((key) => described.has(key) && !parents.has(key))
}

function keysAfter(wanted: Wanted, stored: StoredDocument, gone: readonly string[]): KeyValues {
  const keys = new Map<string, string | undefined>([[wanted.prefix, undefined]])
  for (const [key, { value, expires }] of stored.keys) if (!expires) keys.set(key, value)
  for (const key of gone) keys.delete(key)
  for (const [key, { value }] of wanted.keys) keys.set(key, value)
  return keys
}

/** A key that changes, or a directory that gains or loses one, needs no second line. */
function unexplained(remarks: ReadonlyMap<string, string>, differences: readonly Difference[]): readonly Difference[] {
  const explained = new Set(differences.flatMap(({ key, kind }) => (kind === 'changed' ? key : selfAndAncestors(key))))
  return [...remarks]
    .filter(([key]) => !explained.has(key))
    .map(([key, remark]) => ({ key, kind: 'changed', before: undefined, after: undefined, remark }))
}
