/**
 * Maps the store's keys and events to services and instances, and derives from the history when each service last changed. Pure.
 */
import { META_NAME, UNCONFIRMED_SUFFIX } from '../../catalog/layouts/services.ts'
import { type Event, isRemoval } from '../../store/events/event.ts'
import type { EventHistory } from '../../store/events/history.ts'
import { isHiddenName } from '../../store/tree/children.ts'
import type { Keyspace } from '../../store/tree/keyspace.ts'
import type { Node } from '../../store/tree/node.ts'

/** The directory that holds all services. */
export const SERVICES_DIRECTORY = '/services'
const SERVICES_PREFIX = `${SERVICES_DIRECTORY}/`
const RECORDS_SUFFIX = `/${META_NAME}`

export interface CatalogTarget {
  /** The service name. Empty for the directory of all services. */
  readonly name: string
  /** The instance id. Undefined if the event is for the service's directory or its records directory. */
  readonly id: string | undefined
}

/**
 * Returns the service and instance that an event changes, or undefined if it changes none. Rewriting a key with the same value counts as a
 * heartbeat, since the old registrator (gliderlabs/registrator) sends its heartbeats that way.
 */
export function targetOf(event: Event): CatalogTarget | undefined {
  const { key } = event.node
  if (!key.startsWith(SERVICES_PREFIX))
    return key === SERVICES_DIRECTORY && isRemoval(event) ? { name: '', id: undefined } : undefined
  return isHeartbeat(event) ? undefined : targetOfNode(event.node)
}

/** Returns undefined if the event is not an instance's heartbeat. */
export function heartbeatTargetOf(event: Event): CatalogTarget | undefined {
  return event.node.key.startsWith(SERVICES_PREFIX) && isHeartbeat(event) ? targetOfNode(event.node) : undefined
}

function isHeartbeat(event: Event): boolean {
  return event.prevNode !== undefined && !isRemoval(event) && event.prevNode.value === event.node.value
}

function targetOfNode({ key, dir }: Event['node']): CatalogTarget | undefined {
  const slash = dir ? key.length : key.lastIndexOf('/')
  const directory = key.slice(0, slash)
  const name = (directory.endsWith(RECORDS_SUFFIX) ? directory.slice(0, -RECORDS_SUFFIX.length) : directory).slice(
    SERVICES_PREFIX.length,
  )
  const isHoldMarker = directory.endsWith(RECORDS_SUFFIX) && key.endsWith(UNCONFIRMED_SUFFIX)
  const id = dir ? undefined : key.slice(slash + 1, isHoldMarker ? -UNCONFIRMED_SUFFIX.length : undefined)
  if (name === '' || isHiddenName(name) || name.includes('/_') || isHiddenName(id ?? '')) return undefined
  return { name, id }
}

/** Names of the services directly below a directory. */
export function* servicesBelow(name: string, directory: Node | undefined): Generator<string, void, void> {
  for (const child of directory?.children?.directories ?? []) {
    if (!isHiddenName(child)) yield name === '' ? child : `${name}/${child}`
  }
}

/** The ids of the keys in a service's directory and in its records directory. An id may be yielded twice. */
export function* idsIn(directory: Node | undefined): Generator<string, void, void> {
  for (const children of [directory?.children, directory?.children?.get(META_NAME)?.children]) {
    for (const id of children?.keys() ?? []) if (!isHiddenName(id)) yield id
  }
}

/** Whether a service has an instance of any status. Unlike the catalog, it answers at once. The name may be any text. */
export function hasInstances(tree: Keyspace, name: string): boolean {
  const directory = name === '' ? undefined : tree.find(SERVICES_PREFIX + name)
  for (const id of idsIn(directory)) if (directory?.children?.get(id)?.dir !== true) return true
  return false
}

/** Store indexes since which services have not changed. */
export interface LastChanges {
  readonly byName: ReadonlyMap<string, number>
  /** Applies to every service, unless `byName` has a later index. */
  readonly historyStartIndex: number
}

/**
 * Uses the history, which omits heartbeats and is the same on every member. The tree is unsuitable, because heartbeats raise the indexes of
 * its nodes.
 */
export function lastChangesIn(history: EventHistory): LastChanges {
  const byName = new Map<string, number>()
  // Consul clients treat index 0 as "do not wait".
  let historyStartIndex = Math.max(1, history.memoryFrom - 1)
  for (const event of history.inMemory()) {
    const target = targetOf(event)
    if (target === undefined) continue
    if (target.id === undefined && isRemoval(event)) historyStartIndex = event.index
    else byName.set(target.name, event.index)
  }
  return { byName, historyStartIndex }
}
