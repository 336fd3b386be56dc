/**
 * A key or directory of the tree, and how clients see one.
 *
 * Owns: the record, its view in events and answers, the arithmetic of remaining ttl. Leaves to others: where nodes
 * hang (keyspace), when they fall due (expiry), their bytes (rows).
 */
import { Buffer } from 'node:buffer'
import type { Children } from './children.ts'

/**
 * One key or directory. A record is never changed once it is in the tree: a write replaces it, so whoever holds a
 * reference holds what was true then. Two fields are exceptions, and readers leave them alone: the contents of
 * `children`, and `dueSlot`.
 */
export interface Node {
  /** Full canonical path. */
  readonly key: string
  /** Undefined for a directory, and for nothing else. */
  readonly value: string | undefined
  /** The length of `value` in UTF-8; 0 for a directory. Measuring reads the whole value, so it is done once, when the value arrives. */
  readonly valueBytes: number
  readonly dir: boolean
  /** Store index at which the present node came to be; 0 for the two roots. */
  readonly createdIndex: number
  /** Store index of the last change. For a directory that is a new TTL or the removal of a child, and clients never see it (`shownIndex`). */
  readonly modifiedIndex: number
  /** Replicated clock, in milliseconds, at which the node falls due. 0: never. */
  readonly deadlineMs: number
  /** Wall time shown as `expiration`, milliseconds since 1970. Means nothing when `deadlineMs` is 0. */
  readonly expirationMs: number
  /** By name. Undefined for a file, and for nothing else. Shared by all records of one directory. */
  readonly children: Children<Node> | undefined
  /** Position in the expiry heap or in one of its cohorts. The heap owns this field; -1: not there. */
  dueSlot: number
}

/** A node as a client sees it at one moment. Fields in no particular order; HTTP knows the wire order. */
export interface NodeView {
  readonly key: string
  /** Undefined for directories, and in the node of delete, compareAndDelete and expire events. */
  readonly value: string | undefined
  readonly dir: boolean
  /** Undefined: permanent. Milliseconds since 1970. */
  readonly expirationMs: number | undefined
  /** Remaining whole seconds, see `ttlSeconds`; 0 when permanent, and then (as for any 0) not shown. */
  readonly ttlSeconds: number
  readonly modifiedIndex: number
  readonly createdIndex: number
}

/** Builds a record. `deadlineMs` 0 makes it permanent. For a value that is stored already there is `renewed`. */
export function makeFile(
  key: string,
  value: string,
  createdIndex: number,
  modifiedIndex: number,
  deadlineMs: number,
  expirationMs: number,
  valueBytes = Buffer.byteLength(value),
): Node {
  return {
    key,
    value,
    valueBytes,
    dir: false,
    createdIndex,
    modifiedIndex,
    deadlineMs,
    expirationMs,
    children: undefined,
    dueSlot: -1,
  }
}

/** Builds a directory's record around `children`, which it shares with the record it replaces, if any. */
export function makeDirectory(
  key: string,
  index: number,
  deadlineMs: number,
  expirationMs: number,
  children: Children<Node>,
  modifiedIndex = index,
): Node {
  return {
    key,
    value: undefined,
    valueBytes: 0,
    dir: true,
    createdIndex: index,
    modifiedIndex,
    deadlineMs,
    expirationMs,
    children,
    dueSlot: -1,
  }
}

/** The record that replaces `old` when only its TTL begins anew. */
export function renewed(
  old: Node,
  index: number,
  deadlineMs: number,
  expirationMs: number,
  createdIndex = old.createdIndex,
): Node {
  const { key, value = '', valueBytes, children } = old
  return children === undefined
    ? makeFile(key, value, createdIndex, index, deadlineMs, expirationMs, valueBytes)
    : makeDirectory(key, createdIndex, deadlineMs, expirationMs, children, index)
}

/**
 * Remaining time to live as clients see it: whole seconds, rounded up; 0 (not shown) for up to a second after the
 * deadline, negative after that. 0 for a permanent node.
 */
export function ttlSeconds(deadlineMs: number, clockMs: number): number {
  return deadlineMs === 0 ? 0 : Math.ceil((deadlineMs - clockMs) / 1000) + 0
}

/** The `modifiedIndex` that clients see. A directory keeps that of its creation. */
export function shownIndex(node: Node): number {
  return node.dir ? node.createdIndex : node.modifiedIndex
}

/** The node as it is, at replicated time `clockMs`; children are never part of it. */
export function viewNode(node: Node, clockMs: number): NodeView {
  return {
    key: node.key,
    value: node.value,
    dir: node.dir,
    expirationMs: node.deadlineMs === 0 ? undefined : node.expirationMs,
    ttlSeconds: ttlSeconds(node.deadlineMs, clockMs),
    modifiedIndex: shownIndex(node),
    createdIndex: node.createdIndex,
  }
}

/** The `node` of an event that took `node` away at `index`: no value and no expiration. */
export function viewRemoved(node: Node, index: number): NodeView {
  return {
    key: node.key,
    value: undefined,
    dir: node.dir,
    expirationMs: undefined,
    ttlSeconds: 0,
    modifiedIndex: index,
    createdIndex: node.createdIndex,
  }
}
