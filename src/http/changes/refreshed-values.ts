/**
 * Limits the total size of the values that one transaction refreshes. A refresh resets a key's TTL and keeps its value.
 *
 * A refresh is the only change whose event can repeat a stored value. Any other event contains a value that came with the request or was
 * removed from the store.
 */
import { Buffer } from 'node:buffer'
import { TRANSACTION_LIMITS } from '../../api.ts'
import type { TransactionChange } from '../../store/commands/command.ts'
import type { Event } from '../../store/events/event.ts'
import type { Keyspace } from '../../store/tree/keyspace.ts'
import type { NodeView } from '../../store/tree/node.ts'
import { invalidFieldError } from '../keys/key-api-error.ts'

const { refreshedBytesMax } = TRANSACTION_LIMITS

/**
 * Uses only the stored sizes, and reads no value.
 * @throws KeyApiError
 */
export function checkRefreshedBytes(changes: readonly TransactionChange[], tree: Pick<Keyspace, 'find'>): void {
  if (!changes.some(isRefresh)) return
  const written = new Map<string, number>()
  let bytes = 0
  for (const change of changes) {
    const { path } = change
    if (isRefresh(change)) bytes += written.get(path) ?? tree.find(path)?.valueBytes ?? 0
    else if ('value' in change) written.set(path, Buffer.byteLength(change.value))
  }
  if (bytes <= refreshedBytesMax) return
  throw invalidFieldError(
    `the body: it refreshes ${bytes} bytes of values, and at most ${refreshedBytesMax} are allowed (refreshedBytesMax reached); ` +
      'split the transaction, or renew the keys with /muster/v1/renew',
  )
}

/**
 * The values may have grown between the check and the commit. The transaction still succeeds, but its refresh events are returned without
 * values.
 */
export function capRefreshedValues(events: readonly Event[]): readonly Event[] {
  // A character takes at least one byte, so values that passed the check are never omitted.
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
