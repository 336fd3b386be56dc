/**
 * The difference between a file and the store, as the changes of one transaction.
 *
 * Owns: what differs, what `prune` removes, and the order. Keys with a TTL are never pruned: they are registrations, which no file knows.
 */
import type { TxnChange } from '../../client/changes.ts'
import { ConfigError } from './errors.ts'
import type { Wanted } from './source.ts'
import type { Stored } from './stored.ts'

/** One key, for people. */
export interface Difference {
  readonly key: string
  readonly kind: 'added' | 'changed' | 'removed'
  /** Undefined: nothing, or a directory. */
  readonly before: string | undefined
  readonly after: string | undefined
}

export interface Plan {
  /** By key. */
  readonly differences: readonly Difference[]
  readonly changes: readonly TxnChange[]
  /** Directories that seem empty after the changes, the deepest first. They may still hold hidden keys. */
  readonly emptied: readonly string[]
  /** Values that only the store has, and that stay. */
  readonly extraCount: number
}

/** @throws ConfigError where one side has a value and the other a directory, unless `prune`; for pruning by an empty file. */
export function planApply(wanted: Wanted, stored: Stored, prune: boolean): Plan {
  const misfits = [...wanted.keys].filter(
    ([key, { value }]) => stored.keys.has(key) && (stored.keys.get(key)?.value === undefined) !== (value === undefined),
  )
  const [misfit] = misfits
  if (misfit !== undefined && !prune) {
    const [there, here] = misfit[1].value === undefined ? ['a value', 'a directory'] : ['a directory', 'a value']
    throw new ConfigError(
      'MUSTER_CONFIG_MISFIT',
      `${misfit[0]} is ${there} in the store and ${here} in the file; --prune replaces it`,
    )
  }
  const replaced = new Set(misfits.map(([key]) => key))
  const extras = [...stored.keys].filter(
    ([key, { value, expires }]) => value !== undefined && (replaced.has(key) || (!expires && !wanted.keys.has(key))),
  )
  const removed = prune ? extras : []
  if (removed.length > 0 && wanted.keys.size === 0) {
    const problem = `the file has no keys, as when writing it failed, and --prune would empty ${wanted.prefix}`
    throw new ConfigError('MUSTER_CONFIG_MISFIT', `${problem}; if you mean that, use muster rm --recursive`)
  }
  const inTheWay = [...stored.keys]
    .filter(
      ([key, { value }]) => value === undefined && [key, ...directoriesAbove(key)].some((one) => replaced.has(one)),
    )
    .map(([key]) => key)
  const parents = new Set([...wanted.keys.keys()].map(parentOf))
  const written = [...wanted.keys].filter(([key, { value, ttl }]) => {
    const now = replaced.has(key) ? undefined : stored.keys.get(key)
    if (value === undefined) return now === undefined && (ttl !== undefined || !parents.has(key))
    return now?.value !== value || (now.expires && ttl === undefined && !isInExpiring(key, stored))
  })
  const differences: Difference[] = [
    ...removed.map(([key, { value }]) => ({ key, kind: 'removed', before: value, after: undefined }) as const),
    ...written.map(([key, { value }]) => {
      const before = replaced.has(key) ? undefined : stored.keys.get(key)?.value
      return { key, kind: before === undefined ? 'added' : 'changed', before, after: value } as const
    }),
  ]
  const changes: TxnChange[] = [
    ...removed.map(([key]) => ({ action: 'delete', key }) as const),
    ...inTheWay.toReversed().map((key) => ({ action: 'delete', key, dir: true }) as const),
    ...written.map(
      ([key, { value, ttl }]) =>
        ({ action: 'set', key, ttl, ...(value === undefined ? { dir: true } : { value }) }) as const,
    ),
  ]
  return {
    differences: differences.sort((a, b) => Number(a.key > b.key) - Number(a.key < b.key)),
    changes,
    emptied: emptiedBy(new Set([...removed.map(([key]) => key), ...inTheWay]), wanted, stored),
    extraCount: extras.length - removed.length,
  }
}

function emptiedBy(gone: ReadonlySet<string>, wanted: Wanted, stored: Stored): readonly string[] {
  const touched = new Set([...gone].flatMap(directoriesAbove))
  const occupied = new Set<string>()
  const emptied: string[] = []
  for (const key of [...stored.keys.keys()].reverse()) {
    if (gone.has(key)) continue
    if (touched.has(key) && !occupied.has(key) && !wanted.keys.has(key)) emptied.push(key)
    else occupied.add(parentOf(key))
  }
  return emptied
}

/** Writing it again would not make it permanent. */
function isInExpiring(key: string, stored: Stored): boolean {
  return stored.keys.get(parentOf(key))?.expires === true
}

function parentOf(key: string): string {
  return key.slice(0, key.lastIndexOf('/'))
}

function directoriesAbove(key: string): string[] {
  const above: string[] = []
  for (let path = parentOf(key); path !== ''; path = parentOf(path)) above.push(path)
  return above
}
