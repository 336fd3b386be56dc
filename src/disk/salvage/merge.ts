/**
 * A state made of what is left of a damaged one.
 *
 * Owns: which copy of a key is believed, and what stands in for what is missing. A key comes from its row, from a later event, or from an
 * entry that the lost row came of. Past events are left behind, since nobody could tell which are missing: a watcher that asks for them is
 * told that they are gone. Leaves to others: the files (`remains.ts`), later entries (`replay.ts`), founding a cluster with the state
 * (`server/recovery/salvage.ts`).
 */
import type { Entry } from '../../raft/types.ts'
import { ByteWriter } from '../../store/bytes.ts'
import { type Command, keyChangesOf } from '../../store/commands/command.ts'
import { isFencedOff } from '../../store/commands/fence.ts'
import { type Event, isRemoval } from '../../store/events/event.ts'
import { Rebuilder } from '../../store/saving/rebuild.ts'
import { emptyStateMetadata, encodeNode, nodeKey, type StateMetadata } from '../../store/saving/rows.ts'
import { captureNodes } from '../../store/saving/state-capture.ts'
import { StateMachine } from '../../store/state-machine.ts'
import { Children } from '../../store/tree/children.ts'
import { makeDirectory, makeFile, type Node } from '../../store/tree/node.ts'
import type { Remains } from './remains.ts'
import { commandOf, type Replayed, replay } from './replay.ts'

export interface Salvaged extends Replayed {
  readonly store: StateMachine
  /** Keys of the users in it. */
  readonly keys: number
}

/** @param wallMs now. An event tells only the wall time at which its key expires. */
export function mergeRemains(remains: Remains, wallMs: number): Salvaged {
  const marks = remains.marks ?? emptyStateMetadata()
  const nodes = new Map(remains.nodes)
  /** The index at which a path was last removed, as far as events tell. */
  const removals = new Map<string, number>()
  for (const event of remains.events.toSorted((a, b) => a.index - b.index)) {
    const { key } = event.node
    if (isRemoval(event)) removals.set(key, event.index)
    else if (isNewer(event, nodes)) nodes.set(key, nodeOf(event, marks.stampMs - wallMs))
  }
  const reserved = [...nodes.values()].filter((node): node is Node => node?.key.startsWith('0/') === true)
  for (const [path, node] of replayed(remains.entries, marks, rebuild(reserved, marks))) {
    if (!nodes.has(path) && !pathsAbove(path, true).some((one) => removals.has(one))) nodes.set(path, node)
  }
  const kept = [...nodes.values()]
    .filter((node) => node !== undefined)
    .filter((node) => !isRemoved(node, nodes, removals))
  const store = rebuild(kept, marks)
  const later = replay(store, remains)
  const all = nodesOf(store)
  const keys = all.filter(({ key, dir }) => !dir && key.startsWith('/')).length
  const storeIndex = Math.max(store.storeIndex, ...[...remains.steps.values()].slice(-1).map(({ to }) => to))
  return { ...later, keys, store: rebuild(all, { ...store.marks, storeIndex }) }
}

/** A guessed index may have been too high. No directory may look younger than what is in it, or that would pass for a leftover. */
function nodesOf({ tree }: StateMachine): readonly Node[] {
  const nodes = new Map(captureNodes(tree)) as Map<string, Node>
  for (const { key, createdIndex } of [...nodes.values()]) {
    for (const path of pathsAbove(key)) {
      const directory = nodes.get(path) as Node
      if (directory.createdIndex > createdIndex) nodes.set(path, { ...directory, createdIndex })
    }
  }
  return [...nodes.values()]
}

/** A row that says "deleted" has no index, and is believed. */
function isNewer({ index, node }: Event, nodes: Remains['nodes']): boolean {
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
 * The keys that the last applied entries leave in an empty store. Only writes count whose outcome does not depend on what was there before
 * these entries. Their indexes are not known, and become that of the state.
 *
 * @param access has the last users, roles and tokens. A write that passes its fence there has passed it earlier too.
 */
function replayed(entries: readonly Entry[], marks: StateMetadata, access: StateMachine): ReadonlyMap<string, Node> {
  const to = entries.findIndex(({ index }) => index === marks.appliedIndex) + 1
  // A hole may have held a delete.
  const from = entries.slice(0, to).findLastIndex((entry, at) => entry.index !== marks.appliedIndex - (to - 1 - at)) + 1
  const store = new StateMachine()
  const unsure = new Set<string>()
  for (const entry of entries.slice(from, to)) {
    const command = commandOf(entry)
    const isUnsure = command !== undefined && (dependsOnPast(command) || isFencedOff(access, command))
    if (isUnsure) for (const { path } of keyChangesOf(command)) unsure.add(path)
    else if (command?.kind === 'set') unsure.delete(command.path)
    // Without access records this store checks no fence. It could not, since its indexes are not the real ones.
    const isSkipped = isUnsure || ['create', 'auth', 'access'].includes(command?.kind ?? '')
    store.apply(entry, isSkipped ? undefined : command)
  }
  const nodes = new Map<string, Node>()
  for (const [path, node] of captureNodes(store.tree)) {
    if (node?.value === undefined || !path.startsWith('/')) continue
    if (pathsAbove(path, true).some((one) => unsure.has(one))) continue
    nodes.set(path, makeFile(path, node.value, marks.storeIndex, marks.storeIndex, node.deadlineMs, node.expirationMs))
  }
  return nodes
}

/** A transaction may have failed over any key of it. */
function dependsOnPast(command: Command): boolean {
  return command.kind === 'transaction' || ('prevIndex' in command && command.prevIndex !== 0)
}

/** From the top down. The two roots have no rows: `/` of the keys, and `0` of what the cluster notes itself. */
function pathsAbove(path: string, withItself = false): string[] {
  const paths: string[] = []
  for (let end = path.indexOf('/', path.startsWith('/') ? 1 : 2); end !== -1; end = path.indexOf('/', end + 1)) {
    paths.push(path.slice(0, end))
  }
  return withItself ? [...paths, path] : paths
}

function isRemoved(node: Node, nodes: Remains['nodes'], removals: ReadonlyMap<string, number>): boolean {
  return pathsAbove(node.key, true).some(
    (path) => (removals.get(path) ?? -1) > node.modifiedIndex || (nodes.has(path) && nodes.get(path) === undefined),
  )
}

/** Directories that were lost are made anew around what was in them. Nothing can be looked back to. */
function rebuild(nodes: readonly Node[], marks: StateMetadata): StateMachine {
  const byPath = new Map(nodes.map((node) => [node.key, node]))
  for (const path of nodes.flatMap(({ key }) => pathsAbove(key))) {
    if (!byPath.has(path)) byPath.set(path, makeDirectory(path, 0, 0, 0, new Children()))
  }
  const rebuilder = new Rebuilder({})
  const writer = new ByteWriter()
  for (const path of [...byPath.keys()].sort()) {
    rebuilder.add(nodeKey(writer, path), encodeNode(writer, byPath.get(path) as Node))
  }
  const storeIndex = nodes.reduce((highest, { modifiedIndex }) => Math.max(highest, modifiedIndex), marks.storeIndex)
  return rebuilder.finish({ ...marks, storeIndex, clearedTo: storeIndex })
}
