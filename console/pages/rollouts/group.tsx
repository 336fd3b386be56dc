/**
 * The card for one rollout group: its versions, the reason if it has stopped, and its instances (called copies in the UI). Instances with
 * problems come first.
 */
import { keysText, type Rollout, type SinceGood } from '../../../src/attention/since-good.ts'
import { printable } from '../../../src/platform/printable.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import type { ChangeInfo, Version } from '../../../src/rollout/records.ts'
import { conditionOf, type ParticipantStatus, progressText, shortId } from '../../../src/rollout/status.ts'
import { formatDateTime, formatInteger, UNKNOWN_TEXT } from '../../format.ts'
import { Notice } from '../../parts/notice.tsx'
import { mayWrite, mayWriteBelow } from '../../permissions.ts'
import { hrefOf } from '../../state.ts'
import { PlannedChanges, type RevertPlan } from '../keys/revert-dialog.tsx'

const COPIES_SHOWN_MAX = 200
/** The CSS class for each condition. Cards are listed in this order. */
export const CONDITION_TONES = { stopped: 'bad', unhealthy: 'bad', degraded: 'warn', rolling: 'warn', done: 'good' }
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

/** What would take a stopped rollout back, or why that is not known. */
export type Difference = RevertPlan | string

interface GroupCardProps {
  readonly rollout: Rollout
  /** Undefined until it has been read, and for a rollout that no copy has refused. */
  readonly sinceGood: SinceGood | undefined
  readonly difference: Difference | undefined
  readonly onTakeBack: () => void
}

export function GroupCard({ rollout: { status, refused }, sinceGood, difference, onTakeBack }: GroupCardProps) {
  const { group, paths, phase, target, good: lastGood, failure, updated: updatedCount } = status
  const copies = Object.keys(TONES).flatMap((state) => status.copies.filter((copy) => copy.state === state))
  const condition = conditionOf(status)
  const canTakeBack =
    sinceGood?.revert !== undefined &&
    paths.some((path) => mayWrite(path) || mayWriteBelow(path)) &&
    (difference === undefined || (typeof difference !== 'string' && difference.changes.length > 0))
  return (
    <section class="card rollout" aria-label={group}>
      <header>
        <h2>{group}</h2>
        <span class={`tag health ${CONDITION_TONES[condition]}`}>{condition}</span>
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
          {sinceGood?.revert !== undefined && (
            <p>
              Apply a fix, or take back all changes since the last good version with{' '}
              <code>{commandLine(sinceGood.revert)}</code>.
            </p>
          )}
        </Notice>
      )}
      {difference !== undefined && <DifferenceView difference={difference} />}
      {canTakeBack && (
        <p>
          <button type="button" class="main" onClick={onTakeBack}>
            Take back…
          </button>
        </p>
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
        {/* The newest change need not be the one that has stopped the rollout, so its author is listed with the others. */}
        <VersionRow title="Newest" version={refused === undefined ? target : { ...target, change: undefined }} />
        {lastGood.id !== target.id && <VersionRow title="Last good" version={lastGood} />}
        {sinceGood !== undefined && <SinceGoodRow sinceGood={sinceGood} />}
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

function DifferenceView({ difference }: { readonly difference: Difference }) {
  if (typeof difference === 'string')
    return (
      <p class="quiet">
        The difference from the last good version is not known: {difference.replace('nothing was written: ', '')}
      </p>
    )
  if (difference.changes.length === 0) return <p class="quiet">The keys have the values of the last good version.</p>
  return (
    <div>
      <h3>Difference from the last good version</h3>
      <PlannedChanges plan={difference} showsPast />
    </div>
  )
}

function VersionRow({ title, version: { id, change } }: { readonly title: string; readonly version: Version }) {
  return (
    <>
      <dt>{title}</dt>
      <dd>
        <code>{shortId(id)}</code>
        {change && <Authorship change={change} />}
      </dd>
    </>
  )
}

function SinceGoodRow({ sinceGood: { changes, omitted, notice } }: { readonly sinceGood: SinceGood }) {
  return (
    <>
      <dt>Changed since</dt>
      <dd>
        <ul aria-label="Changes since the last good version">
          {changes.map((change) => (
            <li key={change.index}>
              <span>{printable(keysText(change))}</span>
              <Authorship change={change} />
            </li>
          ))}
          {omitted > 0 && <li class="quiet">And {formatInteger(omitted)} more.</li>}
          {notice !== undefined && <li class="quiet">({notice})</li>}
        </ul>
      </dd>
    </>
  )
}

function Authorship({ change: { note, author, time } }: { readonly change: ChangeInfo }) {
  return (
    <>
      {note !== undefined && <q>{note}</q>}
      {author !== undefined && <span class="quiet">by {author}</span>}
      {time !== undefined && <time class="quiet">{formatDateTime(time)}</time>}
    </>
  )
}
