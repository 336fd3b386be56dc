/**
 * `POST /muster/v1/revert` with `{"index":N}`: reverts the change or transaction at that index by writing a new transaction.
 *
 * This file finds the events, checks permissions and reports conflicts. `revert-plan.ts` builds the transaction.
 */

import { ErrorCode } from '../../api.ts'
import type { TransactionChange } from '../../store/commands/command.ts'
import { type Event, isRemoval, matchesPastEvent } from '../../store/events/event.ts'
import type { Keyspace } from '../../store/tree/keyspace.ts'
import type { Node } from '../../store/tree/node.ts'
import type { KeyAuthorizer } from '../access/key-authorizer.ts'
import type { Chunks } from '../keys/chunks.ts'
import { jsonTime } from '../keys/json.ts'
import { KeyApiError, unauthorizedError } from '../keys/key-api-error.ts'
import type { RouteCall } from './call.ts'
import type { HistorySearcher } from './history-searcher.ts'
import { findChangedList, findModifiedLists, listItemsAtIndex, listUnchangedCondition } from './revert-lists.ts'
import { findChangedKey, findUnrestoredKey, planRevert, transitionsOf, withCurrentShapes } from './revert-plan.ts'
import type { RevertBody } from './schemas.ts'
import { commit } from './transaction.ts'

export async function serveRevert(
  call: RouteCall,
  { index, note: givenNote, dryRun }: RevertBody,
  history: HistorySearcher,
): Promise<void> {
  const { authorizer } = call
  await call.quorumRead()
  const events = await eventsOf(index, history, authorizer)
  const written = transitionsOf(events)
  for (const key of written.keys()) enforceRead(authorizer, key)
  const transaction = events[0]?.metadata?.transaction
  const { firstIndex = index, lastIndex = index } = transaction ?? {}

  const change = { transitions: written, lastIndex, isTransaction: transaction !== undefined }
  const lists = await findModifiedLists(change, call.member.store.tree, history)
  // Build these conditions before the comparison, because writes continue while it searches the history.
  const listConditions = lists.map((list) =>
    listUnchangedCondition(list, call.member.store.storeIndex, call.member.store.tree),
  )
  const old = await listItemsAtIndex(lists, lastIndex, history)

  const { tree, storeIndex } = call.member.store
  const context = { history, authorizer, lastIndex, storeIndex }
  const transitions = withCurrentShapes(written, tree)
  const changed = findChangedKey(transitions, tree)
  if (changed !== undefined) throw await conflictError(changed, false, context)
  const list = findChangedList(lists, lastIndex, old, tree)
  if (list !== undefined)
    throw await conflictError(list, true, context, `, and the list ${list} is reverted only as a whole`)
  const unrestoredKey = events.some(removesDirectory) ? findUnrestoredKey(transitions, tree) : undefined
  if (unrestoredKey !== undefined) {
    const why = `it removed a directory whose keys with a TTL were not kept, so ${unrestoredKey} may be the only copy of one`
    throw cannotRevertError(index, `${why}; move or delete that key first`)
  }
  const isImplicitDirectory = ({ key, createdIndex }: Node): boolean => {
    // A list item that has since been removed and restored has a new directory, which must not be left behind as an empty item.
    const created = old.get(key)?.createdIndex ?? createdIndex
    return created >= firstIndex && created <= lastIndex && authorizer.may('write', key)
  }
  const plan = planRevert(transitions, { tree, wallMs: call.member.wallNowMs(), isImplicitDirectory })
  if ('filled' in plan) throw await conflictError(plan.filled, true, context)
  if (plan.changes.length === 0) throw cannotRevertError(index, 'it has changed no value')
  for (const change of plan.changes) authorizer.enforceChange(change)
  const chars = plan.changes.reduce((sum, change) => sum + change.path.length + (newValueOf(change)?.length ?? 0), 0)
  if (chars > call.limits.bodyBytesMax)
    throw cannotRevertError(index, 'the old values are more than one transaction may hold')

  const note = givenNote || `revert of ${firstIndex === lastIndex ? index : `${firstIndex} to ${lastIndex}`}`
  const conditions = [...plan.conditions, ...listConditions]
  if (dryRun) call.respond(storeIndex, renderPlan(storeIndex, plan.changes, tree))
  else await commit(call, { kind: 'transaction', changes: plan.changes, conditions, note })
}

/**
 * Returns all events of the change, oldest first.
 * @throws KeyApiError
 */
async function eventsOf(index: number, history: HistorySearcher, authorizer: KeyAuthorizer): Promise<readonly Event[]> {
  const found = await history.find(index + 1, () => true)
  const transaction = found?.metadata?.transaction
  if (found === undefined || (transaction?.lastIndex ?? found.index) < index) {
    throw new KeyApiError(ErrorCode.eventIndexCleared, `the history has no change at index ${index}`)
  }
  enforceRead(authorizer, found.node.key)
  const events: Event[] = transaction === undefined ? [found] : []
  if (transaction !== undefined) {
    await history.search(transaction.lastIndex + 1, (event) => {
      if (event.index >= transaction.firstIndex) events.push(event)
      return event.index <= transaction.firstIndex
    })
    if (events.length < transaction.eventCount) {
      throw new KeyApiError(
        ErrorCode.eventIndexCleared,
        `the history has only a part of the transaction at index ${index}`,
      )
    }
  }
  if (events.some((event) => removesDirectory(event) && event.metadata?.removed === undefined)) {
    throw cannotRevertError(index, 'it removed a directory whose keys were not kept; restore them from a backup')
  }
  return events.reverse()
}

function removesDirectory(event: Event): boolean {
  return isRemoval(event) && event.node.dir
}

/** The error does not name the key, because the caller supplied only an index. */
function enforceRead(authorizer: KeyAuthorizer, key: string): void {
  if (!authorizer.require('read', key)) throw unauthorizedError('read the keys of this change')
}

function cannotRevertError(index: number, why: string): KeyApiError {
  return new KeyApiError(ErrorCode.compareFailed, `the change at index ${index} cannot be reverted: ${why}`)
}

interface ConflictContext {
  readonly history: HistorySearcher
  readonly authorizer: KeyAuthorizer
  /** The last index of the change that is being reverted. */
  readonly lastIndex: number
  readonly storeIndex: number
}

async function conflictError(
  key: string,
  isBelow: boolean,
  { history, authorizer, lastIndex, storeIndex }: ConflictContext,
  remark = '',
): Promise<KeyApiError> {
  const last = await history.find(
    storeIndex + 1,
    (event) => event.index <= lastIndex || matchesPastEvent(key, isBelow, event),
  )
  const event = last !== undefined && last.index > lastIndex ? last : undefined
  const changedKey = isBelow && event !== undefined && authorizer.may('read', event.node.key) ? event.node.key : key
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
  return new KeyApiError(ErrorCode.compareFailed, cause, { index: storeIndex, fields: { changed } })
}

/** The current values are read immediately, because the tree may change while the response is sent. */
function renderPlan(index: number, changes: readonly TransactionChange[], tree: Keyspace): Chunks {
  const planned = changes.map((change) => ({
    action: change.kind === 'delete' ? 'delete' : 'set',
    key: change.path,
    value: newValueOf(change),
    dir: change.kind === 'update' || ('dir' in change && change.dir) || undefined,
    prevValue: tree.find(change.path)?.value,
  }))
  return (function* (): Chunks {
    yield `{"index":${index},"changes":[`
    for (const [at, change] of planned.entries()) yield `${at === 0 ? '' : ','}${JSON.stringify(change)}`
    return ']}\n'
  })()
}

function newValueOf(change: TransactionChange): string | undefined {
  return change.kind === 'set' && !change.dir ? change.value : undefined
}
