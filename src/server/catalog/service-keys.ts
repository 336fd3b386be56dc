/**
 * What the keys and events of the store mean for the catalog. Pure.
 *
 * Owns: which service and which instance an event concerns, and what the recent past says about when each service changed last.
 */
import { META_NAME, UNCONFIRMED_SUFFIX } from '../../catalog/layouts/services.ts'
import { type Event, isRemoval } from '../../store/events/event.ts'
import type { EventHistory } from '../../store/events/history.ts'
import { isHiddenName } from '../../store/tree/children.ts'
import type { Node } from '../../store/tree/node.ts'

/** Where a member looks for services. */
export const SERVICES = '/services'
const BELOW = `${SERVICES}/`
const RECORDS = `/${META_NAME}`

export interface Concern {
  /** Empty: the directory of all services. */
  readonly name: string
  /** Undefined: the event is of the service's directory, or of that of its records. */
  readonly id: string | undefined
}

/** Undefined: none. A key that is written again as it was is a heartbeat too: the old registrator has no other. */
export function concernOf(event: Event): Concern | undefined {
  const { key } = event.node
  if (!key.startsWith(BELOW)) return key === SERVICES && isRemoval(event) ? { name: '', id: undefined } : undefined
  return isHeartbeat(event) ? undefined : placeOf(event.node)
}

/** Undefined: it is no heartbeat of an instance. */
export function heartbeatOf(event: Event): Concern | undefined {
  return event.node.key.startsWith(BELOW) && isHeartbeat(event) ? placeOf(event.node) : undefined
}

function isHeartbeat(event: Event): boolean {
  return event.prevNode !== undefined && !isRemoval(event) && event.prevNode.value === event.node.value
}

function placeOf({ key, dir }: Event['node']): Concern | undefined {
  const slash = dir ? key.length : key.lastIndexOf('/')
  const directory = key.slice(0, slash)
  const name = (directory.endsWith(RECORDS) ? directory.slice(0, -RECORDS.length) : directory).slice(BELOW.length)
  const isMark = directory.endsWith(RECORDS) && key.endsWith(UNCONFIRMED_SUFFIX)
  const id = dir ? undefined : key.slice(slash + 1, isMark ? -UNCONFIRMED_SUFFIX.length : undefined)
  if (name === '' || isHiddenName(name) || name.includes('/_') || isHiddenName(id ?? '')) return undefined
  return { name, id }
}

/** Names of the services directly below a directory. */
export function* servicesBelow(name: string, directory: Node | undefined): Generator<string, void, void> {
  for (const child of directory?.children?.directories ?? []) {
    if (!isHiddenName(child)) yield name === '' ? child : `${name}/${child}`
  }
}

/** Ids of the keys in a service's directory and in that of its records. Some come twice. */
export function* idsIn(directory: Node | undefined): Generator<string, void, void> {
  for (const children of [directory?.children, directory?.children?.get(META_NAME)?.children]) {
    for (const id of children?.keys() ?? []) if (!isHiddenName(id)) yield id
  }
}

/** Store indexes since which services have not changed. */
export interface LastChanges {
  readonly byName: ReadonlyMap<string, number>
  /** Holds for all, unless `byName` has a later one. */
  readonly floor: number
}

/** The tree cannot tell: heartbeats move the indexes of its nodes. The history leaves heartbeats out, and is the same on every member. */
export function lastChangesIn(history: EventHistory): LastChanges {
  const byName = new Map<string, number>()
  // Clients of Consul take 0 for "do not wait".
  let floor = Math.max(1, history.memoryFrom - 1)
  for (const event of history.inMemory()) {
    const concern = concernOf(event)
    if (concern === undefined) continue
    if (concern.id === undefined && isRemoval(event)) floor = event.index
    else byName.set(concern.name, event.index)
  }
  return { byName, floor }
}
