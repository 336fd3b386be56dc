/**
 * Renews many TTLs with one entry and one store index. Service agents do this constantly, so it makes no event and reads no value.
 */

import type { Fence, Renewal, RenewCommand } from '../commands/command.ts'
import type { Success } from '../commands/outcome.ts'
import type { Counters } from '../saving/rows.ts'
import type { Keyspace } from '../tree/keyspace.ts'
import { type Node, withRenewedTtl } from '../tree/node.ts'
import { deadlineOf } from './writes.ts'

/**
 * Skips renewals whose authorization has changed (`fence.ts`). A key without a TTL stays permanent, because a user wrote it that way on
 * purpose.
 */
export function renew(
  tree: Keyspace,
  counters: Counters,
  { renewals }: RenewCommand,
  clockMs: number,
  passesFence: (fence: Fence | undefined) => boolean,
): Required<Pick<Success, 'renewedNodes' | 'rejectedRenewals'>> {
  const rejectedRenewals = new Set<number>()
  const renewedNodes: (Node | undefined)[] = []
  let index = 0
  for (let position = 0; position < renewals.length; position += 1) {
    const { ttl, paths, fence } = renewals[position] as Renewal
    if (!passesFence(fence)) {
      rejectedRenewals.add(position)
      for (const _ of paths) renewedNodes.push(undefined)
      continue
    }
    const deadlineMs = deadlineOf(ttl, clockMs)
    for (const path of paths) {
      const cursor = tree.walk(path)
      const old = cursor.node
      if (old !== undefined && old.deadlineMs !== 0) {
        index ||= tree.incrementIndex()
        // Counted as an update, like the refresh that it replaces, so that graphs of updates still show the agents.
        counters.updateSuccess += 1
        tree.renew(cursor, withRenewedTtl(old, index, deadlineMs, ttl.expirationMs))
      }
      renewedNodes.push(cursor.node)
    }
  }
  return { renewedNodes, rejectedRenewals }
}
