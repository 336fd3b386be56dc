/**
 * The Cluster page, which is the default page. It shows what needs attention, the members, and their metrics for the last hour. A member
 * that waits for a majority at its start serves this page too.
 */

import { useSignal } from '@preact/signals'
import { useMemo } from 'preact/hooks'
import { BUILT_IN_ROLES } from '../../../src/api.ts'
import { lostMajorityAdvice, memberNameOf, quorumOf } from '../../../src/client/cluster/quorum.ts'
import { type ClusterOverview, getCluster } from '../../api/cluster.ts'
import { formatDateTime } from '../../format.ts'
import { Notice } from '../../parts/notice.tsx'
import { isStale, lastReport } from '../../parts/stale.tsx'
import { usePoll } from '../../parts/use-poll.ts'
import { hasRoleOrRoot, mayAdminister } from '../../permissions.ts'
import { hrefOf, routeSegments } from '../../state.ts'
import { AddMemberDialog } from './add-member.tsx'
import { AttentionList } from './attention.tsx'
import { Charts } from './charts.tsx'
import { Clients } from './clients.tsx'
import { EtcdView } from './etcd.tsx'
import { findProblems } from './findings.ts'
import { type MemberAction, MemberTable } from './members.tsx'
import { RemoveMemberDialog, TransferLeadershipDialog } from './membership-dialogs.tsx'
import { MetricHistory } from './metric-history.ts'
import { Recovery } from './recovery.tsx'

export function ClusterPage() {
  const change = useSignal<MemberAction | undefined>(undefined)
  const history = useMemo(() => new MetricHistory(), [])
  const {
    value: report,
    atMs,
    problem,
  } = usePoll(async (cluster, signal, stop) => {
    const report = await getCluster(cluster, history.nextSinceMs, signal)
    if (report === undefined) stop()
    else history.add(report)
    lastReport.value = report
    return report
  })
  if (atMs !== undefined && report === undefined) return <EtcdView />
  const isMajorityLost = report !== undefined && lostMajorityAdvice(report.leader, report.members) !== undefined
  const setChange = (requested?: MemberAction): void => {
    change.value = requested
  }
  const onChange = mayAdminister.value && problem === undefined && !isMajorityLost ? setChange : undefined
  return (
    <>
      <div class="cluster-head">
        <h1>Cluster</h1>
        {report !== undefined && <Summary report={report} />}
        {report !== undefined && onChange !== undefined && (
          <button type="button" onClick={() => onChange({ kind: 'add' })}>
            Add a member
          </button>
        )}
      </div>
      {problem !== undefined && (
        <Notice kind="bad">
          {problem} {atMs !== undefined && `The data below is from ${formatDateTime(atMs)}.`}
        </Notice>
      )}
      {report === undefined && problem === undefined && <p class="quiet">Loading…</p>}
      {report !== undefined && (
        <>
          {isMajorityLost && routeSegments.value[0] === 'recovery' && <Recovery report={report} />}
          {problem === undefined && <Findings report={report} />}
          {problem === undefined && <AttentionList areMembersHealthy={findProblems(report).length === 0} />}
          <MemberTable report={report} onChange={onChange} />
          <Charts report={report} history={history} />
          {hasRoleOrRoot(BUILT_IN_ROLES.monitor) && <Clients />}
          {change.value !== undefined && dialogFor(change.value, { report, onClose: () => setChange() })}
        </>
      )}
    </>
  )
}

function dialogFor({ kind, member }: MemberAction, props: { readonly report: ClusterOverview; onClose(): void }) {
  if (kind === 'add') return <AddMemberDialog {...props} member={member} />
  if (kind === 'remove') return <RemoveMemberDialog {...props} member={member} />
  return <TransferLeadershipDialog {...props} member={member} />
}

function Summary({ report }: { readonly report: ClusterOverview }) {
  const { voters, needed } = quorumOf(report.members)
  const leader = report.members.find(({ id }) => id === report.leader)
  const leaderText =
    leader === undefined
      ? 'No leader'
      : `Leader: ${memberNameOf(leader)}${report.leaderSinceMs === null ? '' : `, since ${formatDateTime(report.leaderSinceMs)}`}`
  const sizeText =
    voters === 1 ? 'One member: add two more to tolerate a failure' : `${voters} voting members, quorum is ${needed}`
  return (
    <p class="quiet" data-testid="summary">
      {leaderText}. {sizeText}.
    </p>
  )
}

function Findings({ report }: { readonly report: ClusterOverview }) {
  const found = findProblems(report)
  if (found.length === 0) {
    if (isStale.value) return null
    const { length } = report.members
    return (
      <Notice kind="good">
        <strong>Healthy.</strong> {length === 1 ? 'The member is up' : `All ${length} members are up`}, with no alarms.
      </Notice>
    )
  }
  return (
    <div class="findings">
      {found.map(({ kind, text, offersRecovery }) => (
        <Notice key={text} kind={kind}>
          {text}{' '}
          {offersRecovery && <a href={hrefOf('cluster', ['recovery'])}>If their disks are gone, recover the cluster</a>}
        </Notice>
      ))}
    </div>
  )
}
