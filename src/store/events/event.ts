/**
 * The event type, which describes one change to its writer and to watchers, and predicates on events.
 */
import type { Action } from '../../api.ts'
import type { NodeView } from '../tree/node.ts'
import { isBelow, isHiddenBelow } from '../tree/path.ts'
import { type EventMetadata, removedBytes } from './event-metadata.ts'

/** A change. Once the event is published, only `rendered` may be modified. */
export interface Event {
  /** The store index that this change produced; equals `node.modifiedIndex`. */
  readonly index: number
  readonly action: Exclude<Action, 'get'>
  readonly node: NodeView
  /** The node as it was before, without children. Undefined when there was none. */
  readonly prevNode: NodeView | undefined
  /** The response status is 201 rather than 200. */
  readonly created: boolean
  /** Only a TTL was renewed. Watchers are not notified, and the history does not keep the event. */
  readonly refresh: boolean
  /** Undefined for an event from before the cluster recorded metadata. */
  metadata: EventMetadata | undefined
  /** A slot for the HTTP layer: the JSON, rendered once however many watchers get it. */
  rendered: Uint8Array | undefined
}

/** Builds an event with all fields initialized. */
export function makeEvent(
  index: number,
  action: Event['action'],
  node: NodeView,
  prevNode: NodeView | undefined,
  created: boolean,
  refresh: boolean,
): Event {
  return { index, action, node, prevNode, created, refresh, metadata: undefined, rendered: undefined }
}

export function isRemoval({ action }: Pick<Event, 'action'>): boolean {
  return action === 'delete' || action === 'compareAndDelete' || action === 'expire'
}

/** Whether a key without a TTL was written or removed. Such a change is configuration, as opposed to a service's heartbeat. */
export function changesPermanentKey(event: Event): boolean {
  const { node, prevNode } = event
  if (prevNode !== undefined && prevNode.expirationMs === undefined) return true
  return node.expirationMs === undefined && !isRemoval(event)
}

/** Whether the event stays in the change history that users browse, after it has become too old for watchers. */
export function isRetained(event: Event): boolean {
  return event.metadata !== undefined && (event.metadata.transaction?.changesPermanentKey ?? changesPermanentKey(event))
}

/** Counts the leading events whose index is at most `index`. The events must be in order, and later ones are not scanned. */
export function countUpTo(events: readonly Event[], index: number): number {
  const later = events.findIndex((event) => event.index > index)
  return later === -1 ? events.length : later
}

export function retainedBefore(events: readonly Event[], index: number): Event[] {
  return events.slice(0, countUpTo(events, index - 1)).filter(isRetained)
}

/** Whether the event removed a whole directory. */
function removesDirectory(event: Event): boolean {
  return event.node.dir && (event.action === 'delete' || event.action === 'expire')
}

/**
 * Whether a watch on `path` that starts at a past index sees `event`. Unlike in etcd, hidden keys stay hidden here too, and a removed
 * directory matches its descendants by whole path segments.
 *
 * @param hiddenNames Hidden names that do not hide a key.
 */
export function matchesPastEvent(
  path: string,
  recursive: boolean,
  event: Event,
  hiddenNames?: readonly string[],
): boolean {
  const key = event.node.key
  if (key === path) return true
  if (!recursive || !isBelow(path, key)) return removesDirectory(event) && isBelow(key, path)
  if (!isHiddenBelow(path, key)) return true
  if (hiddenNames === undefined) return false
  const names = key.slice(path.length).split('/')
  return names.every((name) => !name.startsWith('_') || hiddenNames.includes(name))
}

/** Rough memory of an event in bytes, for the bounds of the history in memory. */
export function eventBytes(event: Event): number {
  return 320 + eventChars(event)
}

/** The length of the keys and values in an event. */
export function eventChars({ node, prevNode, metadata }: Event): number {
  return node.key.length + (node.value?.length ?? 0) + (prevNode?.value?.length ?? 0) + removedBytes(metadata)
}
