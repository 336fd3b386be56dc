/**
 * Builds a state from the salvageable data of a damaged storage.
 *
 * A key comes from its row, from a later event, or from the log entry that produced its lost row. Past events are dropped, since it is
 * unknown which are missing: a watcher that requests them gets the error that they were cleared. `replay.ts` applies the later entries, and
 * `server/recovery/salvage.ts` bootstraps a cluster from the state.
 */
import type { Entry } from '../../raft/types.ts'
import { ByteWriter } from '../../store/bytes.ts'
import { type Command, keyChangesOf } from '../../store/commands/command.ts'
import { isRejectedByFence } from '../../store/commands/fence.ts'
import { type Event, isRemoval } from '../../store/events/event.ts'
import { Rebuilder } from '../../store/saving/rebuild.ts'
import { emptyStateMetadata, encodeNode, nodeKey, type StateMetadata } from '../../store/saving/rows.ts'
import { captureNodes } from '../../store/saving/state-capture.ts'
import { StateMachine } from '../../store/state-machine.ts'
import { Children } from '../../store/tree/children.ts'
import { makeDirectory, makeFile, type Node } from '../../store/tree/node.ts'
import { commandOf, replay, type SalvageReplayResult } from './replay.ts'
import type { SalvageableData } from './salvageable-data.ts'

export interface Salvaged extends SalvageReplayResult {
  readonly store: StateMachine
  /** The number of client keys in the store. */
  readonly keys: number
}

/** @param wallMs The current time. It is needed because an event has only the wall-clock time at which its key expires. */
export function mergeSalvageableData(data: SalvageableData, wallMs: number): Salvaged {
  const stateMetadata = data.stateMetadata ?? emptyStateMetadata()
  const nodes = new Map(data.nodes)
  /** The index at which each path was last removed, according to the events. */
  const removals = new Map<string, number>()
  for (const event of data.events.toSorted((a, b) => a.index - b.index)) {
    const { key } = event.node
    if (isRemoval(event)) removals.set(key, event.index)
    else if (isNewer(event, nodes)) nodes.set(key, nodeOf(event, stateMetadata.stampMs - wallMs))
  }
  const reserved = [...nodes.values()].filter((node): node is Node => node?.key.startsWith('0/') === true)
  for (const [path, node] of keysFromEntries(data.entries, stateMetadata, rebuild(reserved, stateMetadata))) {
    if (!nodes.has(path) && !ancestorPaths(path, true).some((one) => removals.has(one))) nodes.set(path, node)
  }
  const kept = [...nodes.values()]
    .filter((node) => node !== undefined)
    .filter((node) => !isRemoved(node, nodes, removals))
  const store = rebuild(kept, stateMetadata)
  const replayed = replay(store, data)
  const all = nodesOf(store)
  const keys = all.filter(({ key, dir }) => !dir && key.startsWith('/')).length
  const storeIndex = Math.max(store.storeIndex, ...[...data.indexSteps.values()].slice(-1).map(({ to }) => to))
  return { ...replayed, keys, store: rebuild(all, { ...store.stateMeta, storeIndex }) }
}

/**
 * Returns all nodes, and lowers a directory's created index to that of its oldest child, since a guessed index may have been too high.
 * Children that are older than their directory would be treated as leftovers of a removed directory.
 */
function nodesOf({ tree }: StateMachine): readonly Node[] {
  const nodes = new Map(captureNodes(tree)) as Map<string, Node>
  for (const { key, createdIndex } of [...nodes.values()]) {
    for (const path of ancestorPaths(key)) {
      const directory = nodes.get(path) as Node
      if (directory.createdIndex > createdIndex) nodes.set(path, { ...directory, createdIndex })
    }
  }
  return [...nodes.values()]
}

/** A deletion row has no index, and takes precedence over any event. */
function isNewer({ index, node }: Event, nodes: SalvageableData['nodes']): boolean {
  return !nodes.has(node.key) || index > (nodes.get(node.key)?.modifiedIndex ?? Number.POSITIVE_INFINITY)
}

function nodeOf({ node }: Event, clockAheadMs: number): Node {
  const { key, value, createdIndex, modifiedIndex, expirationMs } = node
  const deadlineMs = expirationMs === undefined ? 0 : Math.max(1, expirationMs + clockAheadMs)
  return value === undefined
    ? makeDirectory(key, createdIndex, deadlineMs, expirationMs ?? 0, new Children())
    : makeFile(key, value, createdIndex, modifiedIndex, deadlineMs, expirationMs ?? 0)
}

/**
 * Replays the last applied entries into an empty store, and returns the resulting keys. Only writes whose outcome does not depend on
 * earlier state are used. Their indexes are unknown, so they get the state's store index.
 *
 * @param authStore Holds the latest users, roles and tokens. A write that passes its fence (the check that its author's rights are
 * unchanged) there also passed it originally.
 */
function keysFromEntries(
  entries: readonly Entry[],
  stateMetadata: StateMetadata,
  authStore: StateMachine,
): ReadonlyMap<string, Node> {
  const to = entries.findIndex(({ index }) => index === stateMetadata.appliedIndex) + 1
  // Start after the last gap, since a gap may have contained a delete.
  const from =
    entries.slice(0, to).findLastIndex((entry, at) => entry.index !== stateMetadata.appliedIndex - (to - 1 - at)) + 1
  const store = new StateMachine()
  const uncertain = new Set<string>()
  for (const entry of entries.slice(from, to)) {
    const command = commandOf(entry)
    const isUncertain =
      command !== undefined && (dependsOnEarlierState(command) || isRejectedByFence(authStore, command))
    if (isUncertain) for (const { path } of keyChangesOf(command)) uncertain.add(path)
    else if (command?.kind === 'set') uncertain.delete(command.path)
    // Without auth records this store checks no fences. It could not check them, since its indexes are not the real ones.
    const isSkipped = isUncertain || ['create', 'auth', 'access'].includes(command?.kind ?? '')
    store.apply(entry, isSkipped ? undefined : command)
  }
  const nodes = new Map<string, Node>()
  for (const [path, node] of captureNodes(store.tree)) {
    if (node?.value === undefined || !path.startsWith('/')) continue
    if (ancestorPaths(path, true).some((one) => uncertain.has(one))) continue
    nodes.set(
      path,
      makeFile(
        path,
        node.value,
        stateMetadata.storeIndex,
        stateMetadata.storeIndex,
        node.deadlineMs,
        node.expirationMs,
      ),
    )
  }
  return nodes
}

/** A transaction may have failed because of any of its keys. */
function dependsOnEarlierState(command: Command): boolean {
  return command.kind === 'transaction' || ('prevIndex' in command && command.prevIndex !== 0)
}

/** Ordered from the top down. The two roots have no rows and are left out: `/` for client keys, and `0` for the reserved subtree. */
function ancestorPaths(path: string, includeSelf = false): string[] {
  const paths: string[] = []
  for (let end = path.indexOf('/', path.startsWith('/') ? 1 : 2); end !== -1; end = path.indexOf('/', end + 1)) {
    paths.push(path.slice(0, end))
  }
  return includeSelf ? [...paths, path] : paths
}

function isRemoved(node: Node, nodes: SalvageableData['nodes'], removals: ReadonlyMap<string, number>): boolean {
  return ancestorPaths(node.key, true).some(
    (path) => (removals.get(path) ?? -1) > node.modifiedIndex || (nodes.has(path) && nodes.get(path) === undefined),
  )
}

/** Builds a store from the nodes, and recreates lost parent directories. The store has no event history. */
function rebuild(nodes: readonly Node[], stateMetadata: StateMetadata): StateMachine {
  const byPath = new Map(nodes.map((node) => [node.key, node]))
  for (const path of nodes.flatMap(({ key }) => ancestorPaths(key))) {
    if (!byPath.has(path)) byPath.set(path, makeDirectory(path, 0, 0, 0, new Children()))
  }
  const rebuilder = new Rebuilder({})
  const writer = new ByteWriter()
  for (const path of [...byPath.keys()].sort()) {
    rebuilder.add(nodeKey(writer, path), encodeNode(writer, byPath.get(path) as Node))
  }
  const storeIndex = nodes.reduce(
    (highest, { modifiedIndex }) => Math.max(highest, modifiedIndex),
    stateMetadata.storeIndex,
  )
  return rebuilder.finish({ ...stateMetadata, storeIndex, clearedTo: storeIndex })
}
