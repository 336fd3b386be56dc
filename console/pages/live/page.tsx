/** The Live page, which shows events as they happen, newest first. */

import { useSignal } from '@preact/signals'
import { useEffect, useMemo, useRef } from 'preact/hooks'
import { DirectoryField } from '../../parts/directory-field.tsx'
import { boundTo, setting, toggled } from '../../parts/hooks.ts'
import { Notice } from '../../parts/notice.tsx'
import { ReadablePaths } from '../../parts/readable-paths.tsx'
import { useWatchStatus } from '../../parts/stale.tsx'
import { multiColumnRowHeight, VirtualList } from '../../parts/virtual-list.tsx'
import { readablePaths } from '../../permissions.ts'
import { cluster, loginVersion, routeSegments } from '../../state.ts'
import { EventDetail } from './detail.tsx'
import { KIND_DESCRIPTIONS, kindOf, type LiveEventKind } from './event-kind.ts'
import { ENTRIES_MAX, type EventEntry, type LiveEntry } from './log.ts'
import { EntryRow } from './row.tsx'
import { LiveStream, type PauseReason } from './stream.ts'

const PAUSE_MESSAGES: Readonly<Record<PauseReason, string>> = {
  manual: 'Paused. Resume to catch up.',
  reading: 'Paused while you scroll.',
  full: 'The list is full. Resume to load later events.',
}

export function LivePage() {
  const path = `/${routeSegments.value.filter((name) => name !== '').join('/')}`
  // Remount with a new stream when the directory or the user changes.
  return <EventList key={`${loginVersion.value} ${path}`} path={path} />
}

function EventList({ path }: { readonly path: string }) {
  const stream = useMemo(() => new LiveStream(cluster.value, path), [path])
  useEffect(() => () => stream.close(), [stream])
  useWatchStatus(stream.isConnected)
  const keyFilter = useSignal('')
  const hiddenKinds = useSignal<ReadonlySet<LiveEventKind>>(new Set())
  const selected = useSignal<EventEntry | undefined>(undefined)
  const list = useRef<HTMLDivElement>(null)
  stream.version.value
  const entries = filterEntries(stream.log.entries, keyFilter.value, hiddenKinds.value)
  const pauseReason = stream.pauseReason.value

  const resume = (): void => {
    list.current?.querySelector('.rows')?.scrollTo(0, 0)
    stream.resume()
  }
  // Pause while the list is scrolled down, so that new rows do not move the ones being read.
  const onScroll = ({ target }: Event): void => {
    const { scrollTop } = target as HTMLElement
    if (scrollTop > 0 && stream.pauseReason.value === undefined) stream.pause('reading')
    else if (scrollTop === 0 && stream.pauseReason.value === 'reading') stream.resume()
  }
  return (
    <>
      <div class="bar">
        <h1>Live</h1>
        {/* Always rendered, so that the list does not shift under the pointer when a message appears. */}
        <p class="halt grows" role="status">
          {pauseReason !== undefined && PAUSE_MESSAGES[pauseReason]}
        </p>
        <button type="button" onClick={() => stream.restartFromOldest()}>
          Start from oldest
        </button>
        {pauseReason !== undefined && (
          <button type="button" onClick={() => stream.restartFromNow()}>
            Jump to now
          </button>
        )}
        <button
          type="button"
          class="main"
          onClick={() => (pauseReason === undefined ? stream.pause('manual') : resume())}
        >
          {pauseReason === undefined ? 'Pause' : 'Resume'}
        </button>
      </div>
      <div class="bar">
        <DirectoryField
          path={path}
          class="grows"
          title="Press Enter to open it. Keys that begin with _ are hidden unless you open their own path."
        />
        <label class="grows">
          Filter by key
          <input type="search" {...boundTo(keyFilter)} />
        </label>
        <fieldset class="kinds" aria-label="Event types">
          {(Object.keys(KIND_DESCRIPTIONS) as LiveEventKind[]).map((kind) => (
            <label key={kind} title={KIND_DESCRIPTIONS[kind]}>
              <input
                type="checkbox"
                checked={!hiddenKinds.value.has(kind)}
                onChange={() => (hiddenKinds.value = toggled(hiddenKinds.value, kind))}
              />
              {kind}
            </label>
          ))}
        </fieldset>
      </div>
      <ReadablePaths page="live" paths={readablePaths.value} />
      {stream.errorMessage.value !== '' && (path !== '/' || readablePaths.value.length === 0) && (
        <Notice kind="bad">{stream.errorMessage.value}</Notice>
      )}
      {stream.missedCount.value > 0 && (
        <Notice kind="warn">
          Up to {stream.missedCount.value.toLocaleString('en')} events may have been missed: the server's history no
          longer reaches back that far. The list marks the gap.
        </Notice>
      )}
      <div class="split">
        <div class="list" ref={list} onScrollCapture={onScroll}>
          {entries.length === 0 ? (
            <p class="quiet">{emptyText(stream)}</p>
          ) : (
            <VirtualList
              count={entries.length}
              rowHeight={multiColumnRowHeight()}
              label="Events"
              renderRow={(at) => {
                const entry = entries[at] as LiveEntry
                return (
                  <EntryRow
                    key={entry.id}
                    entry={entry}
                    isSelected={entry.id === selected.value?.id}
                    onSelect={(one) => {
                      selected.value = one
                    }}
                  />
                )
              }}
            />
          )}
        </div>
        {selected.value !== undefined && (
          <EventDetail key={selected.value.id} {...selected.value} onClose={setting(selected, undefined)} />
        )}
      </div>
      <StreamStats stream={stream} />
    </>
  )
}

function StreamStats({ stream }: { readonly stream: LiveStream }) {
  stream.version.value
  const { entries, droppedCount } = stream.log
  const history = stream.historyRange.value
  return (
    <p class="facts">
      <span>
        {entries.length.toLocaleString('en')} {entries.length === 1 ? 'event' : 'events'} loaded (limit{' '}
        {ENTRIES_MAX.toLocaleString('en')})
        {droppedCount > 0 && `; ${droppedCount.toLocaleString('en')} older events dropped`}
      </span>
      {history !== undefined && <span>Server history begins at index {history.oldest.toLocaleString('en')}</span>}
      <span>TTL refreshes are not shown</span>
    </p>
  )
}

/** Returns the matching entries, newest first. */
function filterEntries(
  entries: readonly LiveEntry[],
  keyFilter: string,
  hiddenKinds: ReadonlySet<LiveEventKind>,
): readonly LiveEntry[] {
  const matches = (entry: LiveEntry): boolean =>
    !('event' in entry) || (entry.event.node.key.includes(keyFilter) && !hiddenKinds.has(kindOf(entry.event)))
  return (keyFilter === '' && hiddenKinds.size === 0 ? entries : entries.filter(matches)).toReversed()
}

function emptyText({ historyRange, log, errorMessage }: LiveStream): string {
  if (errorMessage.value !== '') return ''
  if (historyRange.value === undefined) return 'Loading…'
  return log.entries.length === 0
    ? 'No recent changes. New ones appear automatically, and "Start from oldest" shows earlier ones.'
    : 'No events match the filter.'
}
