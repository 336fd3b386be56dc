/**
 * `POST /muster/v1/revert` with `{"index":N}`: takes back the change or transaction that the index belongs to, as a new transaction.
 *
 * Owns: finding its events, rights, and saying who has changed a key since. Leaves to others: the way back (`revert-plan.ts`).
 */

import { ErrorCode } from '../../api.ts'
import type { TransactionChange } from '../../store/commands/command.ts'
import { type Event, isRemoval, matchesPastEvent } from '../../store/events/event.ts'
import type { Keyspace } from '../../store/tree/keyspace.ts'
import type { Node } from '../../store/tree/node.ts'
import type { Rights } from '../access/rights.ts'
import { jsonTime } from '../keys/json.ts'
import type { Pieces } from '../keys/pieces.ts'
import { Refused, unauthorized } from '../keys/refused.ts'
import type { Call } from './call.ts'
import type { Past } from './past.ts'
import { changedList, listUnchanged, oldItems, touchedLists } from './revert-lists.ts'
import { changedKey, planRevert, storiesOf, unrestoredKey, withPresentShapes } from './revert-plan.ts'
import type { RevertBody } from './schemas.ts'
import { commit } from './transaction.ts'

export async function serveRevert(call: Call, { index, note: given, dryRun }: RevertBody, past: Past): Promise<void> {
  const { rights } = call
  await call.quorumRead()
  const events = await eventsOf(index, past, rights)
  const written = storiesOf(events)
  for (const key of written.keys()) demandReading(rights, key)
  const transaction = events[0]?.metadata?.transaction
  const { firstIndex = index, lastIndex = index } = transaction ?? {}

  const change = { stories: written, lastIndex, isTransaction: transaction !== undefined }
  const lists = await touchedLists(change, call.member.store.tree, past)
  // Before the comparison, because writes go on while it searches the history.
  const guards = lists.map((list) => listUnchanged(list, call.member.store.storeIndex, call.member.store.tree))
  const old = await oldItems(lists, lastIndex, past)

  const { tree, storeIndex } = call.member.store
  const context = { past, rights, lastIndex, storeIndex }
  const stories = withPresentShapes(written, tree)
  const changed = changedKey(stories, tree)
  if (changed !== undefined) throw await conflict(changed, false, context)
  const list = changedList(lists, lastIndex, old, tree)
  if (list !== undefined)
    throw await conflict(list, true, context, `, and the list ${list} is reverted only as a whole`)
  const lost = events.some(removesDirectory) ? unrestoredKey(stories, tree) : undefined
  if (lost !== undefined) {
    const why = `it removed a directory whose keys with a TTL were not kept, so ${lost} may be the only copy of one`
    throw cannot(index, `${why}; move or delete that key first`)
  }
  const isByProduct = ({ key, createdIndex }: Node): boolean => {
    // An item that was removed and restored since has a new directory, which must not stay behind as an empty item.
    const created = old.get(key)?.createdIndex ?? createdIndex
    return created >= firstIndex && created <= lastIndex && rights.may('write', key)
  }
  const plan = planRevert(stories, { tree, wallMs: call.member.wallNowMs(), isByProduct })
  if ('filled' in plan) throw await conflict(plan.filled, true, context)
  if (plan.changes.length === 0) throw cannot(index, 'it has changed no value')
  for (const change of plan.changes) rights.demandChange(change)
  const chars = plan.changes.reduce((sum, change) => sum + change.path.length + (newValueOf(change)?.length ?? 0), 0)
  if (chars > call.limits.bodyBytesMax) throw cannot(index, 'the old values are more than one transaction may hold')

  const note = given || `revert of ${firstIndex === lastIndex ? index : `${firstIndex} to ${lastIndex}`}`
  const conditions = [...plan.conditions, ...guards]
  if (dryRun) call.answer(storeIndex, planAnswer(storeIndex, plan.changes, tree))
  else await commit(call, { kind: 'transaction', changes: plan.changes, conditions, note })
}

/** All events of the change, in order. @throws Refused */
async function eventsOf(index: number, past: Past, rights: Rights): Promise<readonly Event[]> {
  const found = await past.find(index + 1, () => true)
  const transaction = found?.metadata?.transaction
  if (found === undefined || (transaction?.lastIndex ?? found.index) < index) {
    throw new Refused(ErrorCode.eventIndexCleared, `the history has no change at index ${index}`)
  }
  demandReading(rights, found.node.key)
  const events: Event[] = transaction === undefined ? [found] : []
  if (transaction !== undefined) {
    await past.search(transaction.lastIndex + 1, (event) => {
      if (event.index >= transaction.firstIndex) events.push(event)
      return event.index <= transaction.firstIndex
    })
    if (events.length < transaction.eventCount) {
      throw new Refused(ErrorCode.eventIndexCleared, `the history has only a part of the transaction at index ${index}`)
    }
  }
  if (events.some((event) => removesDirectory(event) && event.metadata?.removed === undefined)) {
    throw cannot(index, 'it removed a directory whose keys were not kept; restore them from a backup')
  }
  return events.reverse()
}

function removesDirectory(event: Event): boolean {
  return isRemoval(event) && event.node.dir
}

/** The refusal does not name the key: its asker has given only an index. */
function demandReading(rights: Rights, key: string): void {
  if (!rights.require('read', key)) throw unauthorized('read the keys of this change')
}

function cannot(index: number, why: string): Refused {
  return new Refused(ErrorCode.compareFailed, `the change at index ${index} cannot be reverted: ${why}`)
}

interface Context {
  readonly past: Past
  readonly rights: Rights
  /** Of the change that was to be taken back. */
  readonly lastIndex: number
  readonly storeIndex: number
}

async function conflict(
  key: string,
  isBelow: boolean,
  { past, rights, lastIndex, storeIndex }: Context,
  remark = '',
): Promise<Refused> {
  const last = await past.find(
    storeIndex + 1,
    (event) => event.index <= lastIndex || matchesPastEvent(key, isBelow, event),
  )
  const event = last !== undefined && last.index > lastIndex ? last : undefined
  const changedKey = isBelow && event !== undefined && rights.may('read', event.node.key) ? event.node.key : key
  const { author, timeMs } = event?.metadata ?? {}
  const changed = {
    key: changedKey,
    index: event?.index,
    author: author || undefined,
    time: timeMs && jsonTime(timeMs),
  }
  const details = [
    changed.author && `by ${changed.author}`,
    changed.time && `at ${changed.time}`,
    changed.index && `(index ${changed.index})`,
  ]
  const cause = [`${changedKey} has been changed since`, ...details.filter(Boolean)].join(' ') + remark
  return new Refused(ErrorCode.compareFailed, cause, { index: storeIndex, fields: { changed } })
}

/** The current values are read at once, because the tree moves on while the answer is sent. */
function planAnswer(index: number, changes: readonly TransactionChange[], tree: Keyspace): Pieces {
  const shown = changes.map((change) => ({
    action: change.kind === 'delete' ? 'delete' : 'set',
    key: change.path,
    value: newValueOf(change),
    dir: change.kind === 'update' || ('dir' in change && change.dir) || undefined,
    prevValue: tree.find(change.path)?.value,
  }))
  return (function* (): Pieces {
    yield `{"index":${index},"changes":[`
    for (const [at, change] of shown.entries()) yield `${at === 0 ? '' : ','}${JSON.stringify(change)}`
    return ']}\n'
  })()
}

function newValueOf(change: TransactionChange): string | undefined {
  return change.kind === 'set' && !change.dir ? change.value : undefined
}
