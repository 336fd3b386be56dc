/** Registrations and deregistrations of the last hour. They arrive after the page has loaded, from the server's history. */

import { moment } from '../../format.ts'
import { TURNS_MAX, type Turn, type TurnKind } from './turnover.ts'

/** Lines on the page; the sums count all. */
const SHOWN_MAX = 100

const KINDS: Readonly<Record<TurnKind, { readonly colour: string; readonly says: string }>> = {
  expired: { colour: 'bad', says: 'Its TTL ran out: its agent or its machine is down or unreachable.' },
  deregistered: { colour: 'look', says: 'Its agent removed it: it stopped, is draining, or fails its health check.' },
  moved: { colour: '', says: 'Its address changed.' },
  registered: { colour: 'good', says: 'It was registered and receives traffic.' },
}

export interface LastHourProps {
  /** Newest first. */
  readonly turns: readonly Turn[]
  /** Whether the server has forgotten what was before. */
  readonly isCut: boolean
}

export function LastHour({ turns, isCut }: LastHourProps) {
  return (
    <section class="card side" aria-labelledby="last-hour">
      <h2 id="last-hour">Last hour</h2>
      {turns.length === 0 ? <p class="quiet">No registrations found so far.</p> : <Sums turns={turns} />}
      <ul class="turns">
        {turns.slice(0, SHOWN_MAX).map((turn) => (
          <TurnRow key={turn.index} turn={turn} />
        ))}
      </ul>
      {turns.length > SHOWN_MAX && <p class="quiet">Showing the last {SHOWN_MAX}.</p>}
      {isCut && <p class="quiet">The server's history may not cover the full hour.</p>}
    </section>
  )
}

function Sums({ turns }: { readonly turns: readonly Turn[] }) {
  const kinds = (Object.keys(KINDS) as TurnKind[]).map((kind) => ({
    kind,
    count: turns.filter((turn) => turn.kind === kind).length,
  }))
  return (
    <p>
      {kinds
        .filter(({ count }) => count > 0)
        .map(({ kind, count }) => `${count.toLocaleString('en')} ${kind}`)
        .join(', ')}
      {turns.length >= TURNS_MAX && ', and more before that'}
    </p>
  )
}

function TurnRow({ turn: { kind, name, id, address, ms } }: { readonly turn: Turn }) {
  const { colour, says } = KINDS[kind]
  return (
    <li>
      <span class={`tag ${colour}`} title={says}>
        {kind}
      </span>
      <span class="who-turned" title={id}>
        {id === '' ? `all of ${name}` : id}
        {id !== '' && <span class="quiet">{`${name} · ${address}`}</span>}
        <time class="quiet">{moment(ms)}</time>
      </span>
    </li>
  )
}
