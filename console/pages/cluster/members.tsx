/**
 * The table of members. On narrow screens each row becomes a card.
 *
 * In the API's response, `answers` is `now` for a reachable member and `silent` for an unreachable one. The field `now` holds a member's
 * latest metrics, and `asked` is the id of the member that handled the request.
 */
import type { ComponentChildren } from 'preact'
import type { ClusterMember, ClusterOverview } from '../../api/cluster.ts'
import { formatBytes, formatDuration, formatInteger, formatMs, formatNumber, UNKNOWN_TEXT } from '../../format.ts'
import { colourClass } from './colours.ts'
import { memberNameOf } from './findings.ts'
import type { MemberAction } from './membership-dialogs.tsx'

export interface MemberTableProps {
  readonly report: ClusterOverview
  /** Opens the dialog for a change. Undefined if the user may not change the members. */
  readonly onChange: ((change: MemberAction) => void) | undefined
}

interface Column {
  readonly title: string
  readonly cell: (member: ClusterMember) => ComponentChildren
  /** A tooltip that explains the title. */
  readonly hint?: string
}

const COLUMNS: readonly Column[] = [
  { title: 'Term', cell: ({ term }) => formatInteger(term) },
  { title: 'Index', hint: 'The store index, as clients see it', cell: ({ storeIndex }) => formatInteger(storeIndex) },
  {
    title: 'Lag',
    hint: 'Raft log entries that the leader has and this member lacks',
    cell: ({ behind }) => formatInteger(behind),
  },
  { title: 'Reads/s', cell: ({ now }) => formatNumber(now?.reads) },
  { title: 'Writes/s', cell: ({ now }) => formatNumber(now?.writes) },
  { title: 'Loop delay', cell: ({ now }) => formatMs(now?.loopMs) },
  { title: 'Memory', cell: ({ now }) => formatBytes(now?.memoryBytes) },
  { title: 'Data', cell: ({ dataBytes }) => formatBytes(dataBytes) },
  { title: 'Disk free', cell: ({ diskFreeBytes }) => formatBytes(diskFreeBytes) },
  { title: 'Clients', cell: ({ now }) => formatInteger(now?.connections) },
  { title: 'Version', cell: ({ version }) => version ?? UNKNOWN_TEXT },
  {
    title: 'Uptime',
    cell: ({ startMs, answers }) =>
      answers === 'now' && startMs ? formatDuration((Date.now() - startMs) / 1000) : UNKNOWN_TEXT,
  },
]

export function MemberTable({ report, onChange }: MemberTableProps) {
  const { members } = report
  return (
    <section class="card members" aria-label="Members">
      <table>
        <thead>
          <tr>
            <th class="who-is">Member</th>
            <th>Role</th>
            {COLUMNS.map(({ title, hint }) => (
              <th key={title} class="number" title={hint}>
                {title}
              </th>
            ))}
            {onChange !== undefined && (
              <th>
                <span class="unseen">Actions</span>
              </th>
            )}
          </tr>
        </thead>
        <tbody>
          {members.map((member) => (
            <tr key={member.id} class={member.answers === 'silent' ? 'silent' : ''}>
              <th scope="row" class="who-is">
                <MemberName member={member} report={report} />
              </th>
              <td class="role">
                <RoleTag member={member} />
              </td>
              {COLUMNS.map(({ title, cell }) => (
                <td key={title} class="number" data-title={title}>
                  {/* An unreachable member's last values are stale, and a new leader does not have its lag. */}
                  {member.answers === 'silent' ? UNKNOWN_TEXT : cell(member)}
                </td>
              ))}
              {onChange !== undefined && (
                <td class="changes">
                  {member.id === report.leader && members.length > 1 && (
                    <button type="button" onClick={() => onChange({ kind: 'transferLeadership', member })}>
                      Hand over
                    </button>
                  )}
                  {members.length > 1 && (
                    <button
                      type="button"
                      aria-label={`Remove ${memberNameOf(member)}`}
                      onClick={() => onChange({ kind: 'remove', member })}
                    >
                      Remove
                    </button>
                  )}
                </td>
              )}
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  )
}

function MemberName({ member, report }: { readonly member: ClusterMember; readonly report: ClusterOverview }) {
  const { id, name, clientURLs, peerURLs } = member
  return (
    <>
      <span class={`swatch ${colourClass(id)}`} />
      <span class="name">{memberNameOf(member)}</span>
      {id === report.asked && report.members.length > 1 && <span class="tag">this member</span>}
      <small>{(clientURLs.length > 0 ? clientURLs : peerURLs).join(', ')}</small>
      {name !== '' && (
        <small>
          <code>{id}</code>
        </small>
      )}
    </>
  )
}

function RoleTag({ member }: { readonly member: ClusterMember }) {
  const { answers, isLearner, role, name } = member
  if (answers === 'silent' && name === '') return <span class="tag warn">not started</span>
  if (answers === 'silent') return <span class="tag health bad">unreachable</span>
  if (isLearner) return <span class="tag warn">learner</span>
  if (role === 'leader') return <span class="tag good">leader</span>
  return role === 'follower' ? <span class="tag">follower</span> : <span class="tag warn">candidate</span>
}
