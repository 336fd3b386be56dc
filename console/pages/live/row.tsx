/** One line of the list: an event, or a place where some are missing. */

import { moment } from '../../format.ts'
import { looksSecret, MASK } from '../../secrets.ts'
import type { Entry, EventEntry } from './log.ts'
import { isDirectory, KINDS, kindOf } from './words.ts'

/** A line shows no more, however long a value is. */
const PREVIEW_CHARS = 200
const COLOURS = { created: 'good', changed: '', renewed: 'faint', deleted: 'look', expired: 'bad' } as const

export interface EntryRowProps {
  readonly entry: Entry
  readonly isChosen: boolean
  readonly onChoose: (entry: EventEntry) => void
}

export function EntryRow({ entry, isChosen, onChoose }: EntryRowProps) {
  if (!('event' in entry)) {
    return <li class="row event-gap">Up to {entry.missed.toLocaleString('en')} events are missing here</li>
  }
  const { event, ms } = entry
  const kind = kindOf(event)
  const whole = event.node.value ?? event.prevNode?.value ?? ''
  const value = looksSecret(event.node.key, whole) ? MASK : whole.slice(0, PREVIEW_CHARS)
  return (
    <li>
      <button type="button" class="event" aria-pressed={isChosen} onClick={() => onChoose(entry)}>
        <time>{ms === undefined ? 'earlier' : moment(ms)}</time>
        <span class={`tag ${COLOURS[kind]}`} title={KINDS[kind]}>
          {isDirectory(event) && 'directory '}
          {kind}
        </span>
        <code>{event.node.key}</code>
        <span class={kind === 'deleted' || kind === 'expired' ? 'value gone' : 'value'}>{value}</span>
      </button>
    </li>
  )
}
