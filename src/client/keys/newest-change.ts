/**
 * Finds the configuration changes below paths in the history, newest first.
 *
 * It skips what running programs write there: keys with a TTL, keys in a directory with a TTL, and the directories created for them. The
 * console runs this too, so it imports nothing of Node.js.
 */

import { isWithin, selfAndAncestors } from '../../document/node.ts'
import { type ChangeJson, eventIndexOf } from './node.ts'
import { type EventRange, type HistorySource, isDenied, pastEvents, unlessDenied } from './past-events.ts'

/** Each search may scan the member's whole history. So more paths than this are searched together, through their common directories. */
export const SEPARATE_SEARCHES_MAX = 8

/** A part of the configuration, from some moment on. */
export interface ChangeScope {
  readonly paths: readonly string[]
  /** Paths whose changes are ignored. */
  readonly except?: readonly string[] | undefined
  /** Only changes with a higher store index count. */
  readonly after?: number | undefined
}

export interface ChangeSearch<Scope> extends Omit<EventRange, 'after'> {
  /** Which events count. By default those that change the configuration. */
  readonly accepts?: (event: ChangeJson) => boolean
  /** Called for a scope whose history the user may not read. Without it, the search throws. */
  readonly onDenied?: (scope: Scope) => void
}

/** @throws ClientError */
export async function newestChange(
  source: HistorySource,
  path: string,
  { except, ...search }: Pick<ChangeScope, 'except'> & Omit<EventRange, 'after'> = {},
): Promise<ChangeJson | undefined> {
  for await (const { event } of changesIn(source, [{ paths: [path], except }], search)) return event
  return undefined
}

/**
 * Yields each change with each scope that it concerns. The changes of one path come newest first. A change comes again for each further
 * path of a scope that it concerns.
 */
export async function* changesIn<Scope extends ChangeScope>(
  source: HistorySource,
  scopes: readonly Scope[],
  search: ChangeSearch<Scope> = {},
): AsyncGenerator<{ readonly scope: Scope; readonly event: ChangeJson }, void, void> {
  const targets = scopes.flatMap((scope) => scope.paths.map((path) => ({ scope, path })))
  // The loop also takes the searches that are added while it runs.
  const searches = [...searchesFor(targets, 0)]
  for (const [root, below] of searches) {
    try {
      yield* changesBelow(source, root, below, search)
    } catch (error) {
      const isOwnPath = below.every(({ path }) => path === root)
      if (!isDenied(error) || (isOwnPath && search.onDenied === undefined)) throw error
      if (isOwnPath) for (const { scope } of below) search.onDenied?.(scope)
      // The user may read the paths without reading their common directory.
      else searches.push(...searchesFor(below, namesOf(root).length + 1))
    }
  }
}

export function isRemoval({ action }: ChangeJson): boolean {
  return action === 'delete' || action === 'compareAndDelete' || action === 'expire'
}

/** Whether the key is a part of the scope. */
export function isInScope({ paths, except = [] }: ChangeScope, key: string): boolean {
  return paths.some((path) => isWithin(path, key)) && !except.some((path) => isWithin(path, key))
}

interface Target<Scope> {
  readonly scope: Scope
  readonly path: string
}

/** Groups the targets by the directory to search. Deeper is better, because the member then sends fewer events of other keys. */
function searchesFor<Scope>(targets: readonly Target<Scope>[], depthMin: number): Map<string, Target<Scope>[]> {
  const deepest = targets.reduce((depth, { path }) => Math.max(depth, namesOf(path).length), depthMin)
  for (let depth = deepest; ; depth -= 1) {
    const searches = Map.groupBy(targets, ({ path }) => rootOf(path, depth))
    if (searches.size <= SEPARATE_SEARCHES_MAX || depth === depthMin) return searches
  }
}

/** The history of a directory leaves out its hidden keys, so a search never begins above a hidden name. */
function rootOf(path: string, depth: number): string {
  const names = namesOf(path)
  return `/${names.slice(0, Math.max(depth, names.findLastIndex((name) => name.startsWith('_')) + 1)).join('/')}`
}

function namesOf(path: string): readonly string[] {
  return path.split('/').filter(Boolean)
}

async function* changesBelow<Scope extends ChangeScope>(
  source: HistorySource,
  root: string,
  targets: readonly Target<Scope>[],
  { accepts = isConfigChange, before, signal }: ChangeSearch<Scope>,
): AsyncGenerator<{ readonly scope: Scope; readonly event: ChangeJson }, void, void> {
  const byPath = Map.groupBy(targets, ({ path }) => path)
  const hasTtlByDirectory = new Map<string, boolean>([['/', false]])
  const isInDirectoryWithTtl = async (path: string, key: string): Promise<boolean> => {
    for (const directory of selfAndAncestors(key).slice(1)) {
      if (!isWithin(path, directory)) break
      if (!hasTtlByDirectory.has(directory)) hasTtlByDirectory.set(directory, await hasTtl(source, directory, signal))
      if (hasTtlByDirectory.get(directory) === true) return true
    }
    return false
  }
  const after = targets.reduce((index, { scope }) => Math.min(index, scope.after ?? 0), Number.POSITIVE_INFINITY)
  for await (const event of pastEvents(source, root, { after, before, signal })) {
    const { key = '/', dir } = event.node
    if (dir === true && event.prevNode?.expiration !== undefined) hasTtlByDirectory.set(key, true)
    for (const { scope, path } of accepts(event) ? targetsOf(event, byPath) : []) {
      const isIgnored = eventIndexOf(event) <= (scope.after ?? 0) || scope.except?.some((one) => isWithin(one, key))
      if (!isIgnored && !(await isInDirectoryWithTtl(path, key))) yield { scope, event }
    }
  }
}

/** An event concerns the paths at and above its key. The removal of a directory also concerns the paths that it held, or may have held. */
function targetsOf<T>(event: ChangeJson, byPath: ReadonlyMap<string, readonly T[]>): readonly T[] {
  const { key = '/', dir } = event.node
  const held =
    dir === true && isRemoval(event)
      ? (event.removed?.map((node) => node.key) ?? [...byPath.keys()].filter((path) => isWithin(key, path)))
      : []
  return [...new Set([...selfAndAncestors(key), ...held])].flatMap((path) => byPath.get(path) ?? [])
}

function isConfigChange(event: ChangeJson): boolean {
  const { node, prevNode, transaction } = event
  if (isRemoval(event)) return event.action !== 'expire' && prevNode?.expiration === undefined
  if (node.expiration !== undefined) return false
  if (transaction !== undefined) return true
  return node.dir !== true && (node.value !== prevNode?.value || prevNode?.expiration !== undefined)
}

async function hasTtl(source: HistorySource, directory: string, signal: AbortSignal | undefined): Promise<boolean> {
  return (await unlessDenied(source.peek(`${directory}/`, { signal })))?.ttlSeconds !== undefined
}
