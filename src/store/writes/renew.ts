/**
 * Renewing many TTLs with one entry.
 *
 * Owns: what is passed over, and the one store index. A fleet does this all day, so it makes no event and no view, and reads no value.
 */

import type { Fence, Renewal, RenewCommand } from '../commands/command.ts'
import type { Success } from '../commands/outcome.ts'
import type { Counters } from '../saving/rows.ts'
import type { Keyspace } from '../tree/keyspace.ts'
import { type Node, renewed } from '../tree/node.ts'
import { deadlineOf } from './writes.ts'

/** A permanent key stays so: somebody wrote it by hand. */
export function renew(
  tree: Keyspace,
  counters: Counters,
  { renewals }: RenewCommand,
  clockMs: number,
  passes: (fence: Fence | undefined) => boolean,
): Required<Pick<Success, 'found' | 'fenced'>> {
  const fenced = new Set<number>()
  const found: (Node | undefined)[] = []
  let index = 0
  for (let position = 0; position < renewals.length; position += 1) {
    const { ttl, paths, fence } = renewals[position] as Renewal
    if (!passes(fence)) {
      fenced.add(position)
      for (const _ of paths) found.push(undefined)
      continue
    }
    const deadlineMs = deadlineOf(ttl, clockMs)
    for (const path of paths) {
      const cursor = tree.walk(path)
      const old = cursor.node
      if (old !== undefined && old.deadlineMs !== 0) {
        index ||= tree.advance()
        // As the refresh that it replaces, so that graphs of updates still show the agents.
        counters.updateSuccess += 1
        tree.renew(cursor, renewed(old, index, deadlineMs, ttl.expirationMs))
      }
      found.push(cursor.node)
    }
  }
  return { found, fenced }
}
