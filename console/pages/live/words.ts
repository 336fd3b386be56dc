/**
 * What an event means, in words.
 *
 * Owns: the kinds of events as people tell them apart, and when a past one happened. Pure.
 */
import type { KeyEvent } from '../../api/keys.ts'

export type Kind = 'created' | 'changed' | 'renewed' | 'deleted' | 'expired'

/** Each kind with what it covers. */
export const KINDS: Readonly<Record<Kind, string>> = {
  created: 'The key or directory was not there before.',
  changed: 'The key has another value.',
  renewed: 'Written again with the same value, or with another time to live.',
  deleted: 'Somebody removed it.',
  expired: 'Its time to live ran out, and nobody renewed it.',
}

export function kindOf({ action, node, prevNode }: KeyEvent): Kind {
  if (action === 'expire') return 'expired'
  if (action === 'delete' || action === 'compareAndDelete') return 'deleted'
  if (prevNode === undefined) return 'created'
  // A key that became a directory has no value either, and is another thing.
  return node.value === prevNode.value && node.dir === prevNode.dir ? 'renewed' : 'changed'
}

export function isDirectory({ node, prevNode }: KeyEvent): boolean {
  return node.dir === true || prevNode?.dir === true
}

/**
 * When it happened, milliseconds since 1970, to a second. etcd's events carry no time, but a key that expires shows both the moment and
 * what was left until then. Undefined: nothing tells.
 */
export function timeOf({ action, node, prevNode, time }: KeyEvent): number | undefined {
  if (time !== undefined) return Date.parse(time)
  const { expiration, ttl = 0 } = node.expiration === undefined ? (prevNode ?? node) : node
  if (expiration === undefined) return undefined
  return Date.parse(expiration) - (action === 'expire' ? 0 : ttl * 1000)
}
