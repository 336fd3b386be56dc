/**
 * Applies set, create and update, the writes without a comparison, including their errors and TTL rules.
 */
import { ErrorCode } from '../../api.ts'
import type { CompareAndSwapCommand, CreateCommand, SetCommand, Ttl, UpdateCommand } from '../commands/command.ts'
import type { Outcome } from '../commands/outcome.ts'
import { type Event, makeEvent } from '../events/event.ts'
import { Children } from '../tree/children.ts'
import type { Keyspace } from '../tree/keyspace.ts'
import { makeDirectory, makeFile, type Node, viewNode, withRenewedTtl } from '../tree/node.ts'
import { childPath, ROOT } from '../tree/path.ts'

/** Set and create treat an expiration before this wall time (2000-01-01Z) as invalid, and store no TTL. */
const EXPIRATION_MIN_MS = 946_684_800_000

/** The deadline of a TTL that starts now, or 0 if there is no TTL. A real deadline is never 0. */
export function deadlineOf(ttl: Ttl | undefined, clockMs: number): number {
  return ttl === undefined ? 0 : Math.min(Math.max(1, clockMs + ttl.ms), Number.MAX_SAFE_INTEGER)
}

/**
 * PUT without conditions: creates the node, or replaces the existing file. With `dir`, a file becomes a directory. The errors are:
 *
 * - 102: the node is a directory.
 * - 104: an ancestor is a file.
 * - 107: the path is the root.
 * - 100: `refresh` is set, and the key does not exist.
 */
export function set(tree: Keyspace, command: SetCommand, clockMs: number): Outcome {
  const { path, refresh } = command
  const cursor = tree.walk(path)
  const old = cursor.node
  if (cursor.blockingFile !== undefined || (refresh && old === undefined)) return tree.lookupFailure(cursor, path)
  if (path === ROOT) return tree.fail(ErrorCode.rootReadOnly, ROOT)
  if (old?.dir === true) return tree.fail(ErrorCode.notFile, old.key)

  const index = tree.incrementIndex()
  const ttl = plausibleTtl(command.ttl)
  const prevNode = old === undefined ? undefined : viewNode(old, clockMs)
  // As in etcd, a refresh creates the key anew, and with `dir` turns it into a directory.
  const keepsValue = refresh && old !== undefined && !command.dir
  const node = keepsValue
    ? withRenewedTtl(old, index, deadlineOf(ttl, clockMs), ttl?.expirationMs ?? 0, index)
    : makeNode(old?.key ?? path, command.dir, command.value, index, ttl, clockMs)
  tree.put(cursor, path, node, index, keepsValue)
  return successOf(makeEvent(index, 'set', viewNode(node, clockMs), prevNode, old === undefined, refresh))
}

/**
 * PUT with prevExist=false, or POST: creates a node that must not exist. A POST creates a child of `path`, whose name is its store index in
 * 20 digits. The errors are:
 *
 * - 105: the key already exists.
 * - 104: an ancestor is a file, or for POST `path` itself.
 * - 107: the path is the root (not for POST).
 */
export function create(tree: Keyspace, command: CreateCommand, clockMs: number): Outcome {
  const path = command.inOrder ? childPath(command.path, String(tree.storeIndex + 1).padStart(20, '0')) : command.path
  if (path === ROOT) return tree.fail(ErrorCode.rootReadOnly, ROOT)
  const cursor = tree.walk(path)
  if (cursor.blockingFile !== undefined) return tree.lookupFailure(cursor, path)
  if (cursor.node !== undefined) return tree.fail(ErrorCode.keyExists, cursor.node.key)

  const index = tree.incrementIndex()
  const node = makeNode(path, command.dir, command.value, index, plausibleTtl(command.ttl), clockMs)
  tree.put(cursor, path, node, index)
  return successOf(makeEvent(index, 'create', viewNode(node, clockMs), undefined, true, false))
}

/**
 * PUT with prevExist=true: replaces the value and TTL of an existing node, and keeps its `createdIndex`. For a directory only the TTL
 * changes. Its event shows the new index, but the directory keeps the old one.
 *
 * - 100: the key does not exist.
 * - 102: a value is given for a directory.
 * - 104: an ancestor is a file.
 * - 107: the root.
 */
export function update(tree: Keyspace, command: UpdateCommand, clockMs: number): Outcome {
  const { path } = command
  if (path === ROOT) return tree.fail(ErrorCode.rootReadOnly, ROOT)
  const cursor = tree.walk(path)
  const old = cursor.node
  if (old === undefined) return tree.lookupFailure(cursor, path)
  if (old.dir && command.value !== '') return tree.fail(ErrorCode.notFile, old.key)

  const index = tree.incrementIndex()
  const prevNode = viewNode(old, clockMs)
  const node = withNewValue(old, command, index, clockMs)
  tree.put(cursor, path, node, index, command.refresh)
  const view = { ...viewNode(node, clockMs), modifiedIndex: index }
  return successOf(makeEvent(index, 'update', view, prevNode, false, command.refresh))
}

/** Builds the node that replaces `old` when its value and TTL are overwritten. */
export function withNewValue(
  old: Node,
  { value, ttl, refresh }: UpdateCommand | CompareAndSwapCommand,
  index: number,
  clockMs: number,
): Node {
  const deadlineMs = deadlineOf(ttl, clockMs)
  const expirationMs = ttl?.expirationMs ?? 0
  if (old.dir) return withRenewedTtl(old, old.modifiedIndex, deadlineMs, expirationMs)
  if (refresh) return withRenewedTtl(old, index, deadlineMs, expirationMs)
  return makeFile(old.key, value, old.createdIndex, index, deadlineMs, expirationMs)
}

/** Wraps an event as an outcome. */
export function successOf(event: Event): Outcome {
  return { ok: true, event }
}

function plausibleTtl(ttl: Ttl | undefined): Ttl | undefined {
  return ttl !== undefined && ttl.expirationMs < EXPIRATION_MIN_MS ? undefined : ttl
}

function makeNode(
  key: string,
  dir: boolean,
  value: string,
  index: number,
  ttl: Ttl | undefined,
  clockMs: number,
): Node {
  const deadlineMs = deadlineOf(ttl, clockMs)
  const expirationMs = ttl?.expirationMs ?? 0
  return dir
    ? makeDirectory(key, index, deadlineMs, expirationMs, new Children())
    : makeFile(key, value, index, index, deadlineMs, expirationMs)
}
