/**
 * The Cluster page, which is the default page. It shows what needs attention, the members, and their metrics for the last hour. This file
 * polls the cluster's status and handles a lost connection.
 */

import { useSignal } from '@preact/signals'
import { Fragment } from 'preact'
import { useEffect, useMemo } from 'preact/hooks'
import { BUILT_IN_ROLES } from '../../../src/api.ts'
import { type ClusterOverview, getCluster } from '../../api/cluster.ts'
import { pollWhileVisible } from '../../api/polling.ts'
import { formatDateTime } from '../../format.ts'
import { Notice } from '../../parts/notice.tsx'
import { isStale } from '../../parts/stale.tsx'
import { hasRole, mayAdminister } from '../../permissions.ts'
import { cluster, loginVersion } from '../../state.ts'
import { AttentionList } from './attention.tsx'
import { type MembershipChange, MembershipDialog } from './changes.tsx'
import { Charts } from './charts.tsx'
import { Clients } from './clients.tsx'
import { EtcdView } from './etcd.tsx'
import { findProblems, nameOf, quorumOf } from './findings.ts'
import { MetricHistory } from './history.ts'
import { MemberTable } from './members.tsx'

type ClusterPageData = { readonly report: ClusterOverview; readonly atMs: number } | 'etcd' | undefined

export function ClusterPage() {
  const data = useSignal<ClusterPageData>(undefined)
  const problem = useSignal('')
  const change = useSignal<MembershipChange | undefined>(undefined)
  const history = useMemo(() => new MetricHistory(), [])
  const currentCluster = cluster.value
  const currentLoginVersion = loginVersion.value
  useEffect(() => {
    const abortController = new AbortController()
    let sinceMs = 0
    void pollWhileVisible(abortController.signal, async () => {
      try {
        const report = await getCluster(currentCluster, sinceMs, abortController.signal)
        problem.value = ''
        if (report === undefined) {
          data.value = 'etcd'
          abortController.abort()
          return
        }
        history.add(report)
        sinceMs = history.nextSinceMs(report)
        data.value = { report, atMs: Date.now() }
      } catch (error) {
        if (!abortController.signal.aborted) problem.value = error instanceof Error ? error.message : String(error)
      }
    })
    return () => abortController.abort()
  }, [currentCluster, currentLoginVersion])

  const current = data.value
  if (current === 'etcd') return <EtcdView />
  const openDialog = !mayAdminister.value
    ? undefined
    : (requested: MembershipChange): void => {
        change.value = requested
      }
  return (
    <>
      <div class="cluster-head">
        <h1>Cluster</h1>
        {current !== undefined && <Summary report={current.report} />}
        {current !== undefined && openDialog !== undefined && (
          <button type="button" onClick={() => openDialog({ kind: 'add' })}>
            Add a member
          </button>
        )}
      </div>
      {problem.value !== '' && <ConnectionLostNotice problem={problem.value} data={current} />}
      {current === undefined && problem.value === '' && <p class="quiet">Loading…</p>}
      {current !== undefined && (
        <>
          {problem.value === '' && <Findings report={current.report} />}
          {problem.value === '' && <AttentionList areMembersHealthy={findProblems(current.report).length === 0} />}
          <MemberTable report={current.report} offer={openDialog} />
          <Charts report={current.report} history={history} />
          {hasRole(BUILT_IN_ROLES.monitor) && <Clients />}
        </>
      )}
      {current !== undefined && change.value !== undefined && (
        <MembershipDialog
          change={change.value}
          report={current.report}
          onClose={() => {
            change.value = undefined
          }}
        />
      )}
    </>
  )
}

function Summary({ report }: { readonly report: ClusterOverview }) {
  const { voters, needed } = quorumOf(report)
  const leader = report.members.find(({ id }) => id === report.leader)
  const leaderText =
    leader === undefined
      ? 'No leader'
      : `Leader: ${nameOf(leader)}${report.leaderSinceMs === null ? '' : `, since ${formatDateTime(report.leaderSinceMs)}`}`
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
      {found.map(({ kind, text }) => (
        <Notice key={text} kind={kind}>
          {text}
        </Notice>
      ))}
    </div>
  )
}

/** Shown when the server of this page is unreachable. It links to the consoles of the other members. */
function ConnectionLostNotice({ problem, data }: { readonly problem: string; readonly data: ClusterPageData }) {
  if (data === undefined || data === 'etcd') return <Notice kind="bad">{problem}</Notice>
  const { report, atMs } = data
  const others = report.members.flatMap((member) => {
    const url = member.clientURLs.find((one) => /^https?:/.test(one))
    return url === undefined || member.id === report.asked || member.answers === 'silent' ? [] : [{ member, url }]
  })
  return (
    <Notice kind="bad">
      {problem} The data below is from {formatDateTime(atMs)}.
      {cluster.value.name === '' && others.length > 0 && (
        <>
          {' Try the console of another member: '}
          {others.map(({ member, url }, at) => (
            <Fragment key={member.id}>
              {at > 0 && ', '}
              <a href={new URL('/muster/console/', url).href}>{nameOf(member)}</a>
            </Fragment>
          ))}
          .
        </>
      )}
    </Notice>
  )
}
