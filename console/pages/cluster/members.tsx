/** The members, one a row; on narrow screens one a card. */
import type { ComponentChildren } from 'preact'
import type { ClusterMember, ClusterReport } from '../../api/cluster.ts'
import { bytes, duration, milliseconds, number, UNKNOWN, whole } from '../../format.ts'
import type { Change } from './changes.tsx'
import { colourClass } from './colours.ts'
import { nameOf } from './findings.ts'

export interface MemberTableProps {
  readonly report: ClusterReport
  /** Undefined: nothing may be changed here. */
  readonly offer: ((change: Change) => void) | undefined
}

interface Column {
  readonly title: string
  readonly cell: (member: ClusterMember) => ComponentChildren
  /** What the title leaves open. */
  readonly hint?: string
}

const COLUMNS: readonly Column[] = [
  { title: 'Term', cell: ({ term }) => whole(term) },
  { title: 'Index', hint: 'The store index, as clients see it', cell: ({ storeIndex }) => whole(storeIndex) },
  {
    title: 'Lag',
    hint: 'Raft log entries that the leader has and this member lacks',
    cell: ({ behind }) => whole(behind),
  },
  { title: 'Reads/s', cell: ({ now }) => number(now?.reads) },
  { title: 'Writes/s', cell: ({ now }) => number(now?.writes) },
  { title: 'Loop delay', cell: ({ now }) => milliseconds(now?.loopMs) },
  { title: 'Memory', cell: ({ now }) => bytes(now?.memoryBytes) },
  { title: 'Data', cell: ({ dataBytes }) => bytes(dataBytes) },
  { title: 'Disk free', cell: ({ diskFreeBytes }) => bytes(diskFreeBytes) },
  { title: 'Clients', cell: ({ now }) => whole(now?.connections) },
  { title: 'Version', cell: ({ version }) => version ?? UNKNOWN },
  {
    title: 'Uptime',
    cell: ({ startMs, answers }) => (answers === 'now' && startMs ? duration((Date.now() - startMs) / 1000) : UNKNOWN),
  },
]

export function MemberTable({ report, offer }: MemberTableProps) {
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
            {offer !== undefined && (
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
                <Name member={member} report={report} />
              </th>
              <td class="role">
                <Role member={member} />
              </td>
              {COLUMNS.map(({ title, cell }) => (
                <td key={title} class="number" data-title={title}>
                  {/* What a silent member said last is old, and a new leader does not know its lag. */}
                  {member.answers === 'silent' ? UNKNOWN : cell(member)}
                </td>
              ))}
              {offer !== undefined && (
                <td class="changes">
                  {member.id === report.leader && members.length > 1 && (
                    <button type="button" onClick={() => offer({ kind: 'handOver', member })}>
                      Hand over
                    </button>
                  )}
                  {members.length > 1 && (
                    <button
                      type="button"
                      aria-label={`Remove ${nameOf(member)}`}
                      onClick={() => offer({ kind: 'remove', member })}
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

function Name({ member, report }: { readonly member: ClusterMember; readonly report: ClusterReport }) {
  const { id, name, clientURLs, peerURLs } = member
  return (
    <>
      <span class={`swatch ${colourClass(id)}`} />
      <span class="name">{nameOf(member)}</span>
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

function Role({ member }: { readonly member: ClusterMember }) {
  const { answers, isLearner, role, name } = member
  if (answers === 'silent' && name === '') return <span class="tag look">not started</span>
  if (answers === 'silent') return <span class="tag health bad">unreachable</span>
  if (isLearner) return <span class="tag look">learner</span>
  if (role === 'leader') return <span class="tag good">leader</span>
  return role === 'follower' ? <span class="tag">follower</span> : <span class="tag look">candidate</span>
}
