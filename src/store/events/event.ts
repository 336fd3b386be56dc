/**
 * One change, as a writer reads it in the answer and a watcher in the stream.
 *
 * Owns: the shape, and what a watcher of the past may see of it. Leaves to others: keeping events (history), their
 * rows (event-rows), delivering them as they happen (watch), their JSON (HTTP).
 */
import type { Action } from '../../api.ts'
import type { NodeView } from '../tree/node.ts'
import { isBelow, isHiddenBelow } from '../tree/path.ts'
import { type Annex, removedBytes } from './annex.ts'

/** A change. Only `rendered` may change once anybody has heard of the event. */
export interface Event {
  /** The store index that this change produced; equals `node.modifiedIndex`. */
  readonly index: number
  readonly action: Exclude<Action, 'get'>
  readonly node: NodeView
  /** The node as it was before, without children. Undefined when there was none. */
  readonly prevNode: NodeView | undefined
  /** The answer's status is 201 rather than 200. */
  readonly created: boolean
  /** Only a TTL was renewed: no watcher hears of it and the history does not keep it. */
  readonly refresh: boolean
  /** Undefined for an event from before the cluster kept these. */
  annex: Annex | undefined
  /** A slot for the HTTP layer: the JSON, rendered once however many watchers get it. */
  rendered: Uint8Array | undefined
}

/** Builds an event with its slots in place. */
export function makeEvent(
  index: number,
  action: Event['action'],
  node: NodeView,
  prevNode: NodeView | undefined,
  created: boolean,
  refresh: boolean,
): Event {
  return { index, action, node, prevNode, created, refresh, annex: undefined, rendered: undefined }
}

export function isRemoval({ action }: Pick<Event, 'action'>): boolean {
  return action === 'delete' || action === 'compareAndDelete' || action === 'expire'
}

/** Whether a key without a TTL was written or removed: that is configuration, and not a service that says it is there. */
export function isLasting(event: Event): boolean {
  const { node, prevNode } = event
  if (prevNode !== undefined && prevNode.expirationMs === undefined) return true
  return node.expirationMs === undefined && !isRemoval(event)
}

/** Whether the history keeps it for people after watchers can no longer look back to it. */
export function isKept(event: Event): boolean {
  return event.annex !== undefined && (event.annex.transaction?.isLasting ?? isLasting(event))
}

/** How many of these, which are in order, have at most that index. Only they are read. */
export function countUpTo(events: readonly Event[], index: number): number {
  const later = events.findIndex((event) => event.index > index)
  return later === -1 ? events.length : later
}

export function keptBefore(events: readonly Event[], index: number): Event[] {
  return events.slice(0, countUpTo(events, index - 1)).filter(isKept)
}

/** True for an event that took a whole directory away. */
function removesDirectory(event: Event): boolean {
  return event.node.dir && (event.action === 'delete' || event.action === 'expire')
}

/**
 * True when a watcher that looks back sees `event` (unlike in etcd: the hidden rule holds here
 * too, and a removed directory matches what lies below it by whole segments).
 */
export function matchesPast(path: string, recursive: boolean, event: Event): boolean {
  const key = event.node.key
  if (key === path) return true
  if (recursive && isBelow(path, key)) return !isHiddenBelow(path, key)
  return removesDirectory(event) && isBelow(key, path)
}

/** Rough memory of an event in bytes, for the bounds of the history in memory. */
export function eventBytes(event: Event): number {
  return 320 + eventChars(event)
}

/** The length of the keys and values in an event. */
export function eventChars({ node, prevNode, annex }: Event): number {
  return node.key.length + (node.value?.length ?? 0) + (prevNode?.value?.length ?? 0) + removedBytes(annex)
}
