/**
 * The card for one rollout group: its versions, the reason if it has stopped, and its instances (called copies in the UI). Instances with
 * problems come first.
 */
import { commandLine } from '../../../src/platform/shell-words.ts'
import type { Version } from '../../../src/rollout/records.ts'
import { type ParticipantStatus, progressText, type RolloutStatus, shortId } from '../../../src/rollout/status.ts'
import { formatDateTime, formatInteger, UNKNOWN_TEXT } from '../../format.ts'
import { Notice } from '../../parts/notice.tsx'
import { hrefOf } from '../../state.ts'

const COPIES_SHOWN_MAX = 200
const PHASE_TONES = { done: 'good', rolling: 'warn', stopped: 'bad' } as const
/** The CSS class for each state. The table lists the states in this order. */
const TONES: Readonly<Record<ParticipantStatus['state'], string>> = {
  refused: 'bad',
  failing: 'bad',
  unhealthy: 'bad',
  trying: 'warn',
  starting: '',
  'up to date': 'good',
  waiting: '',
  'held back': '',
}

export function GroupCard({ status }: { readonly status: RolloutStatus }) {
  const { group, paths, phase, target, good: lastGood, failure, updated: updatedCount } = status
  const copies = Object.keys(TONES).flatMap((state) => status.copies.filter((copy) => copy.state === state))
  return (
    <section class="card rollout" aria-label={group}>
      <header>
        <h2>{group}</h2>
        <span class={`tag health ${PHASE_TONES[phase]}`}>{phase}</span>
        <span class="quiet">{progressText(status)}</span>
      </header>
      {phase === 'rolling' && (
        <progress aria-label="Copies that are up to date" value={updatedCount} max={copies.length} />
      )}
      {failure !== undefined && (
        <Notice kind="bad">
          <p>
            Stopped at <strong>{failure.copy}</strong>: {failure.reason}
          </p>
          <p>
            Apply a fix, or take the change back with{' '}
            <code>{commandLine(['muster', 'revert', `${target.change?.index ?? paths[0] ?? ''}`])}</code>.
          </p>
        </Notice>
      )}
      <dl>
        <dt>Follows</dt>
        <dd>
          {paths.map((path) => (
            <a key={path} href={hrefOf('keys', path.split('/').slice(1))}>
              {path}
            </a>
          ))}
        </dd>
        <VersionRow title="Newest" version={target} />
        {lastGood.id !== target.id && <VersionRow title="Last good" version={lastGood} />}
      </dl>
      <table>
        <thead>
          <tr>
            <th>Copy</th>
            <th>Version</th>
            <th>State</th>
          </tr>
        </thead>
        <tbody>
          {copies.slice(0, COPIES_SHOWN_MAX).map(({ name, version, state, reason }, at) => (
            <tr key={`${name} ${at}`}>
              <td>{name}</td>
              <td>
                <code>{shortId(version ?? UNKNOWN_TEXT)}</code>
              </td>
              <td>
                <span class={`tag health ${TONES[state]}`}>{state}</span> {reason !== failure?.reason && reason}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      {copies.length > COPIES_SHOWN_MAX && (
        <p class="quiet">
          And {formatInteger(copies.length - COPIES_SHOWN_MAX)} more.{' '}
          <code>{commandLine(['muster', 'rollout', 'status', group])}</code> lists all.
        </p>
      )}
    </section>
  )
}

function VersionRow({ title, version: { id, change } }: { readonly title: string; readonly version: Version }) {
  return (
    <>
      <dt>{title}</dt>
      <dd>
        <code>{shortId(id)}</code>
        {change?.note !== undefined && <q>{change.note}</q>}
        {change?.author !== undefined && <span class="quiet">by {change.author}</span>}
        {change?.time !== undefined && <time class="quiet">{formatDateTime(change.time)}</time>}
      </dd>
    </>
  )
}
