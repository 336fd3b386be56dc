/**
 * What happened to a key, or below a directory, as far back as the server remembers; newest first.
 *
 * Owns: how it is shown. Leaves to others: asking for it (past.ts).
 */

import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import type { KeyEvent } from '../../api/keys.ts'
import { messageOf } from '../../api/messages.ts'
import { moment } from '../../format.ts'
import { mayWrite } from '../../me.ts'
import { Masked } from '../../parts/masked.tsx'
import { Notice } from '../../parts/notice.tsx'
import { hrefOf } from '../../state.ts'
import { Difference } from './differences.tsx'
import { isRemoval } from './levels.ts'
import { followPast, KEPT_MAX, type Past } from './past.ts'
import { isBelow, namesOf } from './paths.ts'
import { RevertDialog } from './revert-dialog.tsx'
import type { KeysSession } from './session.ts'

/** Shown at first, and more with each press of the button. */
const PAGE = 30

const WORDS: Readonly<Record<string, string>> = {
  create: 'created',
  set: 'set',
  update: 'changed',
  compareAndSwap: 'changed',
  delete: 'deleted',
  compareAndDelete: 'deleted',
  expire: 'expired',
}

export function Changes({ session, path }: { readonly session: KeysSession; readonly path: string }) {
  const past = useSignal<Past | undefined>(undefined)
  const problem = useSignal('')
  const shown = useSignal(PAGE)
  const takenBack = useSignal<number | undefined>(undefined)
  useEffect(() => {
    const end = new AbortController()
    followPast(session, path, end.signal, (now) => {
      past.value = now
    }).catch((error: unknown) => {
      if (!end.signal.aborted) problem.value = messageOf(error)
    })
    return () => end.abort()
  }, [])
  if (problem.value !== '') return <Notice kind="bad">{problem.value}</Notice>
  if (past.value === undefined) return <p class="quiet">Loading the history…</p>
  const { events, isCut, first } = past.value
  const takeBack = (index: number | undefined) => () => {
    takenBack.value = index
  }
  /** Keys that something happened to since, and directories that went with all that was in them. */
  const later = new Set<string>()
  const gone: string[] = []
  return (
    <section aria-label="Changes" class="changes">
      <p class="quiet">
        {first !== undefined && `The history begins at index ${first.toLocaleString('en')}.`}
        {events.length === 0 &&
          (first === undefined ? 'The history has no changes for this path.' : ' It has no changes for this path.')}
        {isCut && ` Showing the newest ${KEPT_MAX.toLocaleString('en')}.`}
      </p>
      <ol>
        {events.slice(0, shown.value).map((event, at) => {
          const { key } = event.node
          const isNewest = !later.has(key) && !gone.some((directory) => isBelow(directory, key))
          later.add(key)
          if (isRemoval(event) && event.prevNode?.dir === true) gone.push(key)
          const { transaction } = event
          const goesOn = transaction !== undefined && events[at - 1]?.transaction?.firstIndex === transaction.firstIndex
          const canTakeBack = first === undefined && mayWrite(key)
          return (
            <li key={event.node.modifiedIndex} class={goesOn ? 'goes-on' : undefined}>
              {!goesOn && (
                <Byline event={event} onTakeBack={canTakeBack ? takeBack(event.node.modifiedIndex) : undefined} />
              )}
              <Change session={session} path={path} event={event} isNewest={isNewest} />
            </li>
          )
        })}
      </ol>
      {takenBack.value !== undefined && (
        <RevertDialog cluster={session.cluster} index={takenBack.value} onClose={takeBack(undefined)} />
      )}
      {events.length > shown.value && (
        <button
          type="button"
          onClick={() => {
            shown.value += PAGE
          }}
        >
          Show older changes
        </button>
      )}
    </section>
  )
}

/** Stands once above the events of a transaction. */
function Byline({ event, onTakeBack }: { readonly event: KeyEvent; readonly onTakeBack: (() => void) | undefined }) {
  const { time, author, transaction } = event
  if (time === undefined) return null
  return (
    <div class="bar byline">
      {author !== undefined && <strong>{author}</strong>}
      <time dateTime={time}>{moment(time)}</time>
      {transaction?.note !== undefined && <q>{transaction.note}</q>}
      {onTakeBack !== undefined && author !== undefined && (
        <button type="button" onClick={onTakeBack}>
          Revert…
        </button>
      )}
    </div>
  )
}

interface ChangeProps {
  readonly session: KeysSession
  readonly path: string
  readonly event: KeyEvent
  /** Whether nothing happened to this key since. */
  readonly isNewest: boolean
}

function Change({ session, path, event, isNewest }: ChangeProps) {
  const { node, prevNode, action } = event
  const isGone = isRemoval(event)
  const isDirectory = (isGone ? (prevNode?.dir ?? node.dir) : node.dir) === true
  // After a deletion the way back leads to what was there before it.
  const earlier = isGone ? prevNode?.value : isNewest ? undefined : node.value
  return (
    <>
      <div class="bar">
        <span class={`tag ${isGone ? 'bad' : ''}`}>{WORDS[action] ?? action}</span>
        {node.key !== path && (
          <a class="path" href={hrefOf('keys', namesOf(node.key))}>
            {isBelow(path, node.key) ? node.key.slice(path === '/' ? 1 : path.length + 1) : node.key}
          </a>
        )}
        <span class="quiet">index {node.modifiedIndex.toLocaleString('en')}</span>
        {earlier !== undefined && mayWrite(node.key) && (
          <button type="button" onClick={() => bringBack(session, node.key, earlier)}>
            Restore this value
          </button>
        )}
      </div>
      {isDirectory ? (
        <p class="quiet">{isGone ? 'The directory and its contents.' : 'A directory.'}</p>
      ) : (
        <Masked path={node.key} values={[prevNode?.value, node.value]}>
          <Difference before={prevNode?.value ?? ''} now={isGone ? '' : (node.value ?? '')} />
        </Masked>
      )}
    </>
  )
}

/** Opens the key with an earlier value to be saved: nothing is written before the user says so. */
async function bringBack(session: KeysSession, key: string, text: string): Promise<void> {
  await session.show(key)
  const opened = session.opened.value
  session.view.value = 'value'
  session.setDraft(key, { text, base: opened.kind === 'there' ? opened.node.modifiedIndex : undefined })
  location.hash = hrefOf('keys', namesOf(key))
}
