/** All events as they happen, newest first. */

import { useSignal } from '@preact/signals'
import { useEffect, useMemo, useRef } from 'preact/hooks'
import { readablePaths } from '../../me.ts'
import { Notice } from '../../parts/notice.tsx'
import { Readable } from '../../parts/readable.tsx'
import { Rows, wideRowHeight } from '../../parts/rows.tsx'
import { useWatch } from '../../parts/stale.tsx'
import { cluster, hrefOf, logins, rest } from '../../state.ts'
import { Detail } from './detail.tsx'
import { ENTRIES_MAX, type Entry, type EventEntry } from './log.ts'
import { EntryRow } from './row.tsx'
import { type Halt, LiveStream } from './stream.ts'
import { KINDS, type Kind, kindOf } from './words.ts'

const HALTS: Readonly<Record<Halt, string>> = {
  asked: 'Paused. Resume to catch up.',
  reading: 'Paused while you scroll.',
  full: 'The list is full. Resume to load later events.',
}

export function LivePage() {
  const path = `/${rest.value.filter((name) => name !== '').join('/')}`
  // Another directory or another user is another stream.
  return <Events key={`${logins.value} ${path}`} path={path} />
}

function Events({ path }: { readonly path: string }) {
  const stream = useMemo(() => new LiveStream(cluster.value, path), [path])
  useEffect(() => () => stream.end(), [stream])
  useWatch(stream.isConnected)
  const part = useSignal('')
  const left = useSignal<ReadonlySet<Kind>>(new Set())
  const chosen = useSignal<EventEntry | undefined>(undefined)
  const list = useRef<HTMLDivElement>(null)
  stream.version.value
  const entries = filtered(stream.log.entries, part.value, left.value)
  const halt = stream.halted.value

  const goOn = (): void => {
    list.current?.querySelector('.rows')?.scrollTo(0, 0)
    stream.goOn()
  }
  // The rows would run away from whoever reads them.
  const onScroll = ({ target }: Event): void => {
    const { scrollTop } = target as HTMLElement
    if (scrollTop > 0 && stream.halted.value === undefined) stream.halt('reading')
    else if (scrollTop === 0 && stream.halted.value === 'reading') stream.goOn()
  }
  return (
    <>
      <div class="bar">
        <h1>Live</h1>
        {/* Has its place always: a list that moved would slip from under the pointer. */}
        <p class="halt grows" role="status">
          {halt !== undefined && HALTS[halt]}
        </p>
        <button type="button" onClick={() => stream.beginWithOldest()}>
          Start from oldest
        </button>
        {halt !== undefined && (
          <button type="button" onClick={() => stream.beginWithPresent()}>
            Jump to now
          </button>
        )}
        <button type="button" class="main" onClick={() => (halt === undefined ? stream.halt('asked') : goOn())}>
          {halt === undefined ? 'Pause' : 'Resume'}
        </button>
      </div>
      <div class="bar">
        <DirectoryField path={path} />
        <label class="grows">
          Filter by key
          <input type="search" value={part.value} onInput={({ currentTarget }) => (part.value = currentTarget.value)} />
        </label>
        <fieldset class="kinds" aria-label="Event types">
          {(Object.keys(KINDS) as Kind[]).map((kind) => (
            <label key={kind} title={KINDS[kind]}>
              <input
                type="checkbox"
                checked={!left.value.has(kind)}
                onChange={() => (left.value = toggled(left.value, kind))}
              />
              {kind}
            </label>
          ))}
        </fieldset>
      </div>
      <Readable page="live" paths={readablePaths.value} />
      {stream.refusal.value !== '' && (path !== '/' || readablePaths.value.length === 0) && (
        <Notice kind="bad">{stream.refusal.value}</Notice>
      )}
      {stream.missed.value > 0 && (
        <Notice kind="look">
          Up to {stream.missed.value.toLocaleString('en')} events were missed: they are no longer in the server's
          history. The list marks the gap.
        </Notice>
      )}
      <div class="split">
        <div class="list" ref={list} onScrollCapture={onScroll}>
          {entries.length === 0 ? (
            <p class="quiet">{emptyText(stream)}</p>
          ) : (
            <Rows
              count={entries.length}
              height={wideRowHeight()}
              label="Events"
              row={(at) => {
                const entry = entries[at] as Entry
                return (
                  <EntryRow
                    key={entry.id}
                    entry={entry}
                    isChosen={entry.id === chosen.value?.id}
                    onChoose={(one) => {
                      chosen.value = one
                    }}
                  />
                )
              }}
            />
          )}
        </div>
        {chosen.value !== undefined && (
          <Detail
            key={chosen.value.id}
            {...chosen.value}
            onClose={() => {
              chosen.value = undefined
            }}
          />
        )}
      </div>
      <Facts stream={stream} />
    </>
  )
}

function DirectoryField({ path }: { readonly path: string }) {
  const open = (event: SubmitEvent): void => {
    event.preventDefault()
    const given = new FormData(event.currentTarget as HTMLFormElement).get('directory')
    const names = String(given).split('/')
    location.hash = hrefOf(
      'live',
      names.filter((name) => name !== ''),
    )
  }
  return (
    <form class="grows" onSubmit={open}>
      <label title="Press Enter to open it. Keys that begin with _ are hidden unless you open their own path.">
        Directory
        <input name="directory" defaultValue={path} />
      </label>
    </form>
  )
}

function Facts({ stream }: { readonly stream: LiveStream }) {
  stream.version.value
  const { entries, dropped } = stream.log
  const history = stream.history.value
  return (
    <p class="facts">
      <span>
        {entries.length.toLocaleString('en')} {entries.length === 1 ? 'event' : 'events'} loaded (limit{' '}
        {ENTRIES_MAX.toLocaleString('en')}){dropped > 0 && `; ${dropped.toLocaleString('en')} older events dropped`}
      </span>
      {history !== undefined && <span>Server history begins at index {history.oldest.toLocaleString('en')}</span>}
      <span>TTL refreshes are not shown</span>
    </p>
  )
}

/** Newest first. */
function filtered(entries: readonly Entry[], part: string, left: ReadonlySet<Kind>): readonly Entry[] {
  const isWanted = (entry: Entry): boolean =>
    !('event' in entry) || (entry.event.node.key.includes(part) && !left.has(kindOf(entry.event)))
  return (part === '' && left.size === 0 ? entries : entries.filter(isWanted)).toReversed()
}

function toggled(kinds: ReadonlySet<Kind>, kind: Kind): ReadonlySet<Kind> {
  const others = new Set(kinds)
  if (!others.delete(kind)) others.add(kind)
  return others
}

function emptyText({ history, log, refusal }: LiveStream): string {
  if (refusal.value !== '') return ''
  if (history.value === undefined) return 'Loading…'
  return log.entries.length === 0
    ? 'No recent changes. New ones appear automatically, and "Start from oldest" shows earlier ones.'
    : 'No events match the filter.'
}
