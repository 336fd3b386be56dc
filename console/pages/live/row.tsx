/** One row of the event list, which shows either an event or a gap. */

import { formatDateTime } from '../../format.ts'
import { looksSecret, MASK } from '../../secrets.ts'
import { isDirectory, KIND_DESCRIPTIONS, kindOf } from './event-kind.ts'
import type { EventEntry, LiveEntry } from './log.ts'

/** The maximum length of the value shown in a row. */
const PREVIEW_CHARS = 200
const COLOURS = { created: 'good', changed: '', renewed: 'faint', deleted: 'warn', expired: 'bad' } as const

export interface EntryRowProps {
  readonly entry: LiveEntry
  readonly isSelected: boolean
  readonly onSelect: (entry: EventEntry) => void
}

export function EntryRow({ entry, isSelected, onSelect }: EntryRowProps) {
  if (!('event' in entry)) return <li class="row event-gap">{entry.gap}</li>
  const { event, timeMs } = entry
  const kind = kindOf(event)
  const fullValue = event.node.value ?? event.prevNode?.value ?? ''
  const value = looksSecret(event.node.key, fullValue) ? MASK : fullValue.slice(0, PREVIEW_CHARS)
  return (
    <li>
      <button type="button" class="event" aria-pressed={isSelected} onClick={() => onSelect(entry)}>
        <time>{timeMs === undefined ? 'earlier' : formatDateTime(timeMs)}</time>
        <span class={`tag ${COLOURS[kind]}`} title={KIND_DESCRIPTIONS[kind]}>
          {isDirectory(event) && 'directory '}
          {kind}
        </span>
        <code>{event.node.key}</code>
        <span class={kind === 'deleted' || kind === 'expired' ? 'value gone' : 'value'}>{value}</span>
      </button>
    </li>
  )
}
