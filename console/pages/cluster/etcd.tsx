/** The Cluster page for a server that is not muster. It shows the status that any etcd v2 server provides. */

import { type EtcdReport, getEtcdReport, type ListedMember } from '../../api/cluster.ts'
import { formatDateTime, formatInteger, formatMs, UNKNOWN_TEXT } from '../../format.ts'
import { Notice } from '../../parts/notice.tsx'
import { isStale } from '../../parts/stale.tsx'
import { usePoll } from '../../parts/use-poll.ts'
import { CardTable, type Column } from './card-table.tsx'
import { MemberName } from './members.tsx'

export function EtcdView() {
  const { value: current, problem } = usePoll(getEtcdReport)
  return (
    <>
      <div class="cluster-head">
        <h1>Cluster</h1>
        {current !== undefined && (
          <p class="quiet">This server is etcd {current.version}. It reports fewer metrics than muster.</p>
        )}
      </div>
      {problem !== undefined && <Notice kind="bad">{problem}</Notice>}
      {current !== undefined && current.self.leaderInfo.leader === '' && (
        <Notice kind="bad">There is no leader, so writes fail. Check that a majority of the members is running.</Notice>
      )}
      {current !== undefined && current.self.leaderInfo.leader !== '' && problem === undefined && !isStale.value && (
        <Notice kind="good">
          <strong>Healthy.</strong> This server has a leader and reaches a majority.
        </Notice>
      )}
      {current !== undefined && <EtcdMemberTable report={current} />}
    </>
  )
}

function EtcdMemberTable({ report }: { readonly report: EtcdReport }) {
  const { members, self, followers } = report
  const columns: Column<ListedMember>[] = [
    {
      title: 'Member',
      kind: 'who-is',
      cell: (member) => (
        <MemberName member={member} tag={member.id === self.id && members.length > 1 && 'this server'} />
      ),
    },
    {
      title: 'Role',
      kind: 'role',
      cell: ({ id, name }) => <RoleTag isLeader={id === self.leaderInfo.leader} hasStarted={name !== ''} />,
    },
    { title: 'Started', cell: ({ id }) => (id === self.id ? formatDateTime(self.startTime) : UNKNOWN_TEXT) },
  ]
  // Only the leader has follower statistics.
  if (Object.keys(followers).length > 0) {
    columns.push(
      { title: 'Latency', cell: ({ id }) => formatMs(followers[id] && followers[id].latency.current * 1000) },
      { title: 'Failures', cell: ({ id }) => formatInteger(followers[id]?.counts.fail) },
    )
  }
  return <CardTable label="Members" columns={columns} rows={members} />
}

function RoleTag({ isLeader, hasStarted }: { readonly isLeader: boolean; readonly hasStarted: boolean }) {
  if (isLeader) return <span class="tag good">leader</span>
  return hasStarted ? <span class="tag">follower</span> : <span class="tag warn">not started</span>
}
