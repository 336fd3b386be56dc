/**
 * Shows the changes to a key, or below a directory, that are still in the server's history, newest first. key-history.ts loads them.
 */

import { useSignal } from '@preact/signals'
import { useState } from 'preact/hooks'
import { isRemoval } from '../../../src/client/keys/newest-change.ts'
import { planRevert, revert } from '../../api/changes.ts'
import type { KeyEvent } from '../../api/keys.ts'
import { describeError } from '../../api/messages.ts'
import { formatDateTime, formatDuration } from '../../format.ts'
import { Dialog, DialogButtons } from '../../parts/dialog.tsx'
import { setting, useAbortable } from '../../parts/hooks.ts'
import { Masked } from '../../parts/masked.tsx'
import { Notice } from '../../parts/notice.tsx'
import { mayWrite } from '../../permissions.ts'
import { hrefOf } from '../../state.ts'
import { ValueDiff } from './diff.tsx'
import { draftOf, hasChanges, newDraft, setDraft } from './drafts.ts'
import { EVENTS_MAX, followHistory, type KeyHistory } from './key-history.ts'
import { isBelow, segmentsOf } from './paths.ts'
import { RevertDialog } from './revert-dialog.tsx'
import type { KeysSession } from './session.ts'

/** The number of changes shown at first, and added by each click on the button. */
const PAGE_SIZE = 30

const ACTION_LABELS: Readonly<Record<string, string>> = {
  create: 'created',
  set: 'set',
  update: 'changed',
  compareAndSwap: 'changed',
  delete: 'deleted',
  compareAndDelete: 'deleted',
  expire: 'expired',
}

export function ChangeHistory({ session, path }: { readonly session: KeysSession; readonly path: string }) {
  const history = useSignal<KeyHistory | undefined>(undefined)
  const errorMessage = useSignal('')
  const shownCount = useSignal(PAGE_SIZE)
  const revertIndex = useSignal<number | undefined>(undefined)
  useAbortable((signal) => {
    followHistory(session, path, signal, (latest) => {
      history.value = latest
    }).catch((error: unknown) => {
      if (!signal.aborted) errorMessage.value = describeError(error)
    })
  }, [])
  if (errorMessage.value !== '') return <Notice kind="bad">{errorMessage.value}</Notice>
  if (history.value === undefined) return <p class="quiet">Loading the history…</p>
  const { events, isTruncated, replayStartIndex } = history.value
  const reverted = revertIndex.value
  /** Keys that were changed by a newer event, and directories that a newer event deleted with their contents. */
  const changedLater = new Set<string>()
  const deletedDirectories: string[] = []
  return (
    <section aria-label="Changes" class="changes">
      <p class="quiet">
        {replayStartIndex !== undefined && `The history begins at index ${replayStartIndex.toLocaleString('en')}.`}
        {events.length === 0 &&
          (replayStartIndex === undefined
            ? 'The history has no changes for this path.'
            : ' It has no changes for this path.')}
        {isTruncated && ` Showing the newest ${EVENTS_MAX.toLocaleString('en')}.`}
      </p>
      <ol>
        {events.slice(0, shownCount.value).map((event, at) => {
          const { key } = event.node
          const isNewest = !changedLater.has(key) && !deletedDirectories.some((directory) => isBelow(directory, key))
          changedLater.add(key)
          if (isRemoval(event) && event.prevNode?.dir === true) deletedDirectories.push(key)
          const { transaction } = event
          const isSameTransaction =
            transaction !== undefined && events[at - 1]?.transaction?.firstIndex === transaction.firstIndex
          const canRevert = replayStartIndex === undefined && mayWrite(key)
          return (
            <li key={event.node.modifiedIndex} class={isSameTransaction ? 'goes-on' : undefined}>
              {!isSameTransaction && (
                <AuthorLine
                  event={event}
                  onRevert={canRevert ? setting(revertIndex, event.node.modifiedIndex) : undefined}
                />
              )}
              <ChangeItem session={session} path={path} event={event} isNewest={isNewest} />
            </li>
          )
        })}
      </ol>
      {reverted !== undefined && (
        <RevertDialog
          title="Revert this change"
          readPlan={async () => ({
            changes: await planRevert(session.cluster, reverted),
            commit: () => revert(session.cluster, reverted),
          })}
          onClose={setting(revertIndex, undefined)}
        />
      )}
      {events.length > shownCount.value && (
        <button type="button" onClick={setting(shownCount, shownCount.value + PAGE_SIZE)}>
          Show older changes
        </button>
      )}
    </section>
  )
}

/** The author, time and note, shown once above the events of a transaction. */
function AuthorLine({ event, onRevert }: { readonly event: KeyEvent; readonly onRevert: (() => void) | undefined }) {
  const { time, author, transaction } = event
  if (time === undefined) return null
  return (
    <div class="bar byline">
      {author !== undefined && <strong>{author}</strong>}
      <time dateTime={time}>{formatDateTime(time)}</time>
      {transaction?.note !== undefined && <q>{transaction.note}</q>}
      {onRevert !== undefined && author !== undefined && (
        <button type="button" onClick={onRevert}>
          Revert…
        </button>
      )}
    </div>
  )
}

interface ChangeItemProps {
  readonly session: KeysSession
  readonly path: string
  readonly event: KeyEvent
  /** Whether this is the key's most recent event. */
  readonly isNewest: boolean
}

function ChangeItem({ session, path, event, isNewest }: ChangeItemProps) {
  const { node, prevNode, action } = event
  const isDeleted = isRemoval(event)
  const isDirectory = (isDeleted ? (prevNode?.dir ?? node.dir) : node.dir) === true
  // For a deletion, the value to restore is the one before it.
  const restorableValue = isDeleted ? prevNode?.value : isNewest ? undefined : node.value
  return (
    <>
      <div class="bar">
        <span class={`tag ${isDeleted ? 'bad' : ''}`}>{ACTION_LABELS[action] ?? action}</span>
        {node.key !== path && (
          <a class="path" href={hrefOf('keys', segmentsOf(node.key))}>
            {isBelow(path, node.key) ? node.key.slice(path === '/' ? 1 : path.length + 1) : node.key}
          </a>
        )}
        <span class="quiet">index {node.modifiedIndex.toLocaleString('en')}</span>
        {restorableValue !== undefined && mayWrite(node.key) && (
          <RestoreButton session={session} path={node.key} text={restorableValue} />
        )}
      </div>
      {!isDeleted && node.expiration !== prevNode?.expiration && <p>{describeTtlChange(event)}</p>}
      {isDirectory ? (
        <p class="quiet">{isDeleted ? 'The directory and its contents.' : 'A directory.'}</p>
      ) : (
        <Masked path={node.key} values={[prevNode?.value, node.value]}>
          <ValueDiff before={prevNode?.value ?? ''} after={isDeleted ? '' : (node.value ?? '')} />
        </Masked>
      )}
    </>
  )
}

function describeTtlChange({ node, prevNode, time }: KeyEvent): string {
  const before = prevNode?.expiration && `It was to expire at ${formatDateTime(prevNode.expiration)}.`
  if (node.expiration === undefined) return `The TTL was removed. ${before}`
  const seconds = time === undefined ? node.ttl : Math.round((Date.parse(node.expiration) - Date.parse(time)) / 1000)
  const after = `TTL ${formatDuration(seconds ?? 0)}, until ${formatDateTime(node.expiration)}.`
  return prevNode === undefined ? after : `${after} ${before ?? 'It had none before.'}`
}

/** Opens the key with an earlier value as a draft. Nothing is written until the user saves it. */
function RestoreButton({ session, path, text }: Pick<ChangeItemProps, 'session' | 'path'> & { readonly text: string }) {
  const [isAsking, setAsking] = useState(false)
  const restore = async (): Promise<void> => {
    await session.select(path)
    const selected = session.selected.value
    session.activeTab.value = 'value'
    setDraft(session.cluster, path, newDraft(selected.kind === 'found' ? selected.node : undefined, text))
    location.hash = hrefOf('keys', segmentsOf(path))
  }
  return (
    <>
      <button type="button" onClick={() => (hasChanges(draftOf(session.cluster, path)) ? setAsking(true) : restore())}>
        Restore this value
      </button>
      {isAsking && (
        <Dialog title="Replace your unsaved edit?" onClose={() => setAsking(false)}>
          <p class="path">
            You have edited {path} without saving. The earlier value would take the place of that edit.
          </p>
          <DialogButtons type="button" onClick={restore}>
            Replace my edit
          </DialogButtons>
        </Dialog>
      )}
    </>
  )
}
