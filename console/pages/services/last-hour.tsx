/** Registrations and deregistrations of the last hour. They arrive after the page has loaded, from the server's history. */

import { formatDateTime } from '../../format.ts'
import { REGISTRATIONS_MAX, type RegistrationEvent, type RegistrationKind } from './registration-log.ts'

/** The maximum number of rows shown. The totals include all events. */
const SHOWN_MAX = 100

const KIND_DISPLAY: Readonly<Record<RegistrationKind, { readonly colour: string; readonly description: string }>> = {
  expired: { colour: 'bad', description: 'Its TTL ran out: its agent or its machine is down or unreachable.' },
  crashed: { colour: 'bad', description: 'Its program ended without being asked to.' },
  deregistered: {
    colour: 'warn',
    description: 'Its agent removed it: it stopped, is draining, or fails its health check.',
  },
  moved: { colour: '', description: 'Its address changed.' },
  registered: { colour: 'good', description: 'It was registered and receives traffic.' },
}

export interface LastHourProps {
  /** Newest first. */
  readonly events: readonly RegistrationEvent[]
  /** Whether the server has dropped older events from its history. */
  readonly isTruncated: boolean
}

export function LastHour({ events, isTruncated }: LastHourProps) {
  return (
    <section class="card side" aria-labelledby="last-hour">
      <h2 id="last-hour">Last hour</h2>
      {events.length === 0 ? <p class="quiet">No registrations found so far.</p> : <Totals events={events} />}
      <ul class="turns">
        {events.slice(0, SHOWN_MAX).map((event) => (
          <RegistrationRow key={event.index} event={event} />
        ))}
      </ul>
      {events.length > SHOWN_MAX && <p class="quiet">Showing the last {SHOWN_MAX}.</p>}
      {isTruncated && <p class="quiet">The server's history may not cover the full hour.</p>}
    </section>
  )
}

function Totals({ events }: { readonly events: readonly RegistrationEvent[] }) {
  const kinds = (Object.keys(KIND_DISPLAY) as RegistrationKind[]).map((kind) => ({
    kind,
    count: events.filter((event) => event.kind === kind).length,
  }))
  return (
    <p>
      {kinds
        .filter(({ count }) => count > 0)
        .map(({ kind, count }) => `${count.toLocaleString('en')} ${kind}`)
        .join(', ')}
      {events.length >= REGISTRATIONS_MAX && ', and more before that'}
    </p>
  )
}

function RegistrationRow({ event: { kind, name, id, address, timeMs } }: { readonly event: RegistrationEvent }) {
  const { colour, description } = KIND_DISPLAY[kind]
  return (
    <li>
      <span class={`tag ${colour}`} title={description}>
        {kind}
      </span>
      <span class="who-turned" title={id}>
        {id === '' ? `all of ${name}` : id}
        {id !== '' && <span class="quiet">{`${name} · ${address}`}</span>}
        <time class="quiet">{formatDateTime(timeMs)}</time>
      </span>
    </li>
  )
}
