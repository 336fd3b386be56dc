/**
 * The bound on the values that one transaction refreshes.
 *
 * Owns: the refusal, and what the answer shows if the values have grown since. A refresh is the only change that can repeat a stored value.
 * Any other event shows a value that the request has brought, or one that has left the store.
 */
import { Buffer } from 'node:buffer'
import { TRANSACTION_LIMITS } from '../../api.ts'
import type { TransactionChange } from '../../store/commands/command.ts'
import type { Event } from '../../store/events/event.ts'
import type { Keyspace } from '../../store/tree/keyspace.ts'
import type { NodeView } from '../../store/tree/node.ts'
import { invalidField } from '../keys/refused.ts'

const { refreshedBytesMax } = TRANSACTION_LIMITS

/** It reads no stored value. @throws Refused */
export function demandFewRefreshedBytes(changes: readonly TransactionChange[], tree: Pick<Keyspace, 'find'>): void {
  if (!changes.some(isRefresh)) return
  const written = new Map<string, number>()
  let bytes = 0
  for (const change of changes) {
    const { path } = change
    if (isRefresh(change)) bytes += written.get(path) ?? tree.find(path)?.valueBytes ?? 0
    else if ('value' in change) written.set(path, Buffer.byteLength(change.value))
  }
  if (bytes <= refreshedBytesMax) return
  throw invalidField(
    `the body: it refreshes ${bytes} bytes of values, and at most ${refreshedBytesMax} are allowed (refreshedBytesMax reached); ` +
      'split the transaction, or renew the keys with /muster/v1/renew',
  )
}

/** The values may have grown between the check and the commit. The transaction is made then, and its refreshes are shown without them. */
export function withFewRefreshedBytes(events: readonly Event[]): readonly Event[] {
  // A character takes at least a byte, so what has passed the check is shown whole.
  const chars = events.reduce((sum, { refresh, prevNode }) => sum + (refresh ? (prevNode?.value?.length ?? 0) : 0), 0)
  if (chars <= refreshedBytesMax) return events
  return events.map((event) => {
    const { refresh, node, prevNode } = event
    return refresh ? { ...event, node: withoutValue(node), prevNode: prevNode && withoutValue(prevNode) } : event
  })
}

function isRefresh(change: TransactionChange): boolean {
  return 'refresh' in change && change.refresh
}

function withoutValue(view: NodeView): NodeView {
  return { ...view, value: undefined }
}
