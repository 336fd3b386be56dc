/**
 * Classifies events into the kinds shown to the user, and estimates the time of a past event.
 */
import type { KeyEvent } from '../../api/keys.ts'

export type LiveEventKind = 'created' | 'changed' | 'renewed' | 'deleted' | 'expired'

/** The description of each kind. */
export const KIND_DESCRIPTIONS: Readonly<Record<LiveEventKind, string>> = {
  created: 'The key or directory was not there before.',
  changed: 'The key has another value.',
  renewed: 'Written again with the same value, or with another time to live.',
  deleted: 'Somebody removed it.',
  expired: 'Its time to live ran out, and nobody renewed it.',
}

export function kindOf({ action, node, prevNode }: KeyEvent): LiveEventKind {
  if (action === 'expire') return 'expired'
  if (action === 'delete' || action === 'compareAndDelete') return 'deleted'
  if (prevNode === undefined) return 'created'
  // Also compare `dir`, because a key that became a directory has changed even if neither has a value.
  return node.value === prevNode.value && node.dir === prevNode.dir ? 'renewed' : 'changed'
}

export function isDirectory({ node, prevNode }: KeyEvent): boolean {
  return node.dir === true || prevNode?.dir === true
}

/**
 * The time of an event in milliseconds since 1970, accurate to a second, or undefined if it is unknown. etcd's events carry no time, but
 * for a key with a TTL it can be derived from `expiration` and `ttl`.
 */
export function timeOf({ action, node, prevNode, time }: KeyEvent): number | undefined {
  if (time !== undefined) return Date.parse(time)
  const { expiration, ttl = 0 } = node.expiration === undefined ? (prevNode ?? node) : node
  if (expiration === undefined) return undefined
  return Date.parse(expiration) - (action === 'expire' ? 0 : ttl * 1000)
}
