/**
 * The node type, which is a key or a directory, and the view of a node that clients get in responses and events.
 */
import { Buffer } from 'node:buffer'
import type { Children } from './children.ts'

/**
 * One key or directory. A node is immutable once it is in the tree. A write replaces it, so a reference keeps showing the old version. The
 * exceptions are the contents of `children` and `dueSlot`, which readers must not modify.
 */
export interface Node {
  /** Full canonical path. */
  readonly key: string
  /** Undefined for a directory, and for nothing else. */
  readonly value: string | undefined
  /** The length of `value` in UTF-8; 0 for a directory. Measuring reads the whole value, so it is done once, when the value arrives. */
  readonly valueBytes: number
  readonly dir: boolean
  /** The store index at which the node was created; 0 for the two roots. */
  readonly createdIndex: number
  /**
   * The store index of the last change. For a directory that is a new TTL or the removal of a child, which clients never see
   * (`visibleModifiedIndex`).
   */
  readonly modifiedIndex: number
  /** When the node expires, on the replicated clock (the cluster's time, which the leader advances). 0 means never. */
  readonly deadlineMs: number
  /** Wall time shown as `expiration`, milliseconds since 1970. Means nothing when `deadlineMs` is 0. */
  readonly expirationMs: number
  /** The children by name. Undefined exactly for a file. All versions of one directory share this object. */
  readonly children: Children<Node> | undefined
  /** The position in the expiry heap or in one of its buckets, or -1. Only the heap may change it. */
  dueSlot: number
}

/** A node as a client sees it at one moment. The HTTP layer determines the order of the fields in a response. */
export interface NodeView {
  readonly key: string
  /** Undefined for directories, and in the node of delete, compareAndDelete and expire events. */
  readonly value: string | undefined
  readonly dir: boolean
  /** Undefined: permanent. Milliseconds since 1970. */
  readonly expirationMs: number | undefined
  /** Remaining whole seconds (`ttlSeconds`), or 0 for a permanent node. A value of 0 is omitted from responses. */
  readonly ttlSeconds: number
  readonly modifiedIndex: number
  readonly createdIndex: number
}

/** Builds a file node. A `deadlineMs` of 0 makes it permanent. For a value that is already stored, use `withRenewedTtl`. */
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

/** Builds a directory node around `children`, which it shares with the node that it replaces, if any. */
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

/** Builds the node that replaces `old` when only its TTL is restarted. */
export function withRenewedTtl(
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
export function visibleModifiedIndex(node: Node): number {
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
    modifiedIndex: visibleModifiedIndex(node),
    createdIndex: node.createdIndex,
  }
}

/** The `node` field of an event that removed `node` at `index`. It has no value and no expiration. */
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
