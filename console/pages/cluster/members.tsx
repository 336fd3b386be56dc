/**
 * The table of members.
 *
 * In the API's response, `answers` is `now` for a reachable member and `silent` for an unreachable one. The field `now` holds a member's
 * latest metrics, and `asked` is the id of the member that handled the request.
 */
import { memberNameOf } from '../../../src/client/cluster/quorum.ts'
import type { ClusterMember, ClusterOverview, ListedMember } from '../../api/cluster.ts'
import { formatBytes, formatDuration, formatInteger, formatMs, formatNumber, UNKNOWN_TEXT } from '../../format.ts'
import { CardTable, type Column } from './card-table.tsx'
import { colourClass } from './colours.ts'

export type MemberAction =
  | { readonly kind: 'add'; readonly member?: ClusterMember }
  | { readonly kind: 'remove' | 'transferLeadership'; readonly member: ClusterMember }

export interface MemberTableProps {
  readonly report: ClusterOverview
  /** Opens the dialog for a change. Undefined if the user may not change the members, or the cluster cannot. */
  readonly onChange: ((change: MemberAction) => void) | undefined
}

const FIGURES: readonly Column<ClusterMember>[] = [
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
    cell: ({ startMs }) => (startMs ? formatDuration((Date.now() - startMs) / 1000) : UNKNOWN_TEXT),
  },
]

export function MemberTable({ report, onChange }: MemberTableProps) {
  const { members, asked, leader } = report
  const isSilent = ({ answers }: ClusterMember): boolean => answers === 'silent'
  const nameOf = (member: ClusterMember) => (
    <>
      <span class={`swatch ${colourClass(member.id)}`} />
      <MemberName member={member} tag={member.id === asked && members.length > 1 && 'this member'} />
    </>
  )
  const actionsOf = (member: ClusterMember) => {
    const button = (kind: MemberAction['kind'], text: string, label?: string) => (
      <button type="button" aria-label={label} onClick={() => onChange?.({ kind, member })}>
        {text}
      </button>
    )
    return (
      <>
        {member.name === '' && isSilent(member) && button('add', 'Start command')}
        {member.id === leader && button('transferLeadership', 'Hand over')}
        {button('remove', 'Remove', `Remove ${memberNameOf(member)}`)}
      </>
    )
  }
  const columns: Column<ClusterMember>[] = [
    { title: 'Member', kind: 'who-is', cell: nameOf },
    { title: 'Role', kind: 'role', cell: (member) => <RoleTag member={member} /> },
    // An unreachable member's last values are stale, and a new leader does not have its lag.
    ...FIGURES.map((column) => ({
      ...column,
      cell: (member: ClusterMember) => (isSilent(member) ? UNKNOWN_TEXT : column.cell(member)),
    })),
  ]
  if (onChange !== undefined && members.length > 1) columns.push({ title: 'Actions', kind: 'changes', cell: actionsOf })
  return <CardTable label="Members" columns={columns} rows={members} isSilent={isSilent} />
}

export function MemberName({ member, tag }: { readonly member: ListedMember; readonly tag: string | false }) {
  const { id, name, clientURLs, peerURLs } = member
  return (
    <>
      <span class="name">{memberNameOf(member)}</span>
      {tag && <span class="tag">{tag}</span>}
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
