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
import { hasRoleOrRoot, mayAdminister } from '../../permissions.ts'
import { cluster, loginVersion } from '../../state.ts'
import { AttentionList } from './attention.tsx'
import { Charts } from './charts.tsx'
import { Clients } from './clients.tsx'
import { EtcdView } from './etcd.tsx'
import { findProblems, memberNameOf, quorumOf } from './findings.ts'
import { MemberTable } from './members.tsx'
import { type MemberAction, MembershipDialog } from './membership-dialogs.tsx'
import { MetricHistory } from './metric-history.ts'

type ClusterPageData = { readonly report: ClusterOverview; readonly atMs: number } | 'etcd' | undefined

export function ClusterPage() {
  const data = useSignal<ClusterPageData>(undefined)
  const errorMessage = useSignal('')
  const change = useSignal<MemberAction | undefined>(undefined)
  const history = useMemo(() => new MetricHistory(), [])
  const currentCluster = cluster.value
  const currentLoginVersion = loginVersion.value
  useEffect(() => {
    const abortController = new AbortController()
    let sinceMs = 0
    void pollWhileVisible(abortController.signal, async () => {
      try {
        const report = await getCluster(currentCluster, sinceMs, abortController.signal)
        errorMessage.value = ''
        if (report === undefined) {
          data.value = 'etcd'
          abortController.abort()
          return
        }
        history.add(report)
        sinceMs = history.nextSinceMs(report)
        data.value = { report, atMs: Date.now() }
      } catch (error) {
        if (!abortController.signal.aborted) errorMessage.value = error instanceof Error ? error.message : String(error)
      }
    })
    return () => abortController.abort()
  }, [currentCluster, currentLoginVersion])

  const current = data.value
  if (current === 'etcd') return <EtcdView />
  const openDialog = !mayAdminister.value
    ? undefined
    : (requested: MemberAction): void => {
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
      {errorMessage.value !== '' && <ConnectionLostNotice problem={errorMessage.value} data={current} />}
      {current === undefined && errorMessage.value === '' && <p class="quiet">Loading…</p>}
      {current !== undefined && (
        <>
          {errorMessage.value === '' && <Findings report={current.report} />}
          {errorMessage.value === '' && <AttentionList areMembersHealthy={findProblems(current.report).length === 0} />}
          <MemberTable report={current.report} onChange={openDialog} />
          <Charts report={current.report} history={history} />
          {hasRoleOrRoot(BUILT_IN_ROLES.monitor) && <Clients />}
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
      {found.map(({ kind, text }) => (
        <Notice key={text} kind={kind}>
          {text}
        </Notice>
      ))}
    </div>
  )
}

/** Shown when the server of this page (`report.asked`) is unreachable. It links to the consoles of the other reachable members. */
function ConnectionLostNotice({
  problem: errorMessage,
  data,
}: {
  readonly problem: string
  readonly data: ClusterPageData
}) {
  if (data === undefined || data === 'etcd') return <Notice kind="bad">{errorMessage}</Notice>
  const { report, atMs } = data
  const otherConsoles = report.members.flatMap((member) => {
    const url = member.clientURLs.find((one) => /^https?:/.test(one))
    return url === undefined || member.id === report.asked || member.answers === 'silent' ? [] : [{ member, url }]
  })
  return (
    <Notice kind="bad">
      {errorMessage} The data below is from {formatDateTime(atMs)}.
      {cluster.value.name === '' && otherConsoles.length > 0 && (
        <>
          {' Try the console of another member: '}
          {otherConsoles.map(({ member, url }, at) => (
            <Fragment key={member.id}>
              {at > 0 && ', '}
              <a href={new URL('/muster/console/', url).href}>{memberNameOf(member)}</a>
            </Fragment>
          ))}
          .
        </>
      )}
    </Notice>
  )
}
