/**
 * The first page: what needs attention, who the members are, and their last hour.
 *
 * Owns: asking for all of it, and what follows from having no answer. Leaves to others: each part of the page.
 */

import { useSignal } from '@preact/signals'
import { Fragment } from 'preact'
import { useEffect, useMemo } from 'preact/hooks'
import { BUILT_IN_ROLES } from '../../../src/api.ts'
import { type ClusterReport, getCluster } from '../../api/cluster.ts'
import { whileLookedAt } from '../../api/polling.ts'
import { moment } from '../../format.ts'
import { hasRole, mayAdminister } from '../../me.ts'
import { Notice } from '../../parts/notice.tsx'
import { isStale } from '../../parts/stale.tsx'
import { cluster, logins } from '../../state.ts'
import { AttentionList } from './attention.tsx'
import { type Change, ChangeDialog } from './changes.tsx'
import { Charts } from './charts.tsx'
import { Clients } from './clients.tsx'
import { EtcdView } from './etcd.tsx'
import { findings, nameOf, quorum } from './findings.ts'
import { History } from './history.ts'
import { MemberTable } from './members.tsx'

type Seen = { readonly report: ClusterReport; readonly atMs: number } | 'etcd' | undefined

export function ClusterPage() {
  const seen = useSignal<Seen>(undefined)
  const problem = useSignal('')
  const change = useSignal<Change | undefined>(undefined)
  const history = useMemo(() => new History(), [])
  const of = cluster.value
  const login = logins.value
  useEffect(() => {
    const end = new AbortController()
    let sinceMs = 0
    void whileLookedAt(end.signal, async () => {
      try {
        const report = await getCluster(of, sinceMs, end.signal)
        problem.value = ''
        if (report === undefined) {
          seen.value = 'etcd'
          end.abort()
          return
        }
        history.add(report)
        sinceMs = history.nextMs(report)
        seen.value = { report, atMs: Date.now() }
      } catch (error) {
        if (!end.signal.aborted) problem.value = error instanceof Error ? error.message : String(error)
      }
    })
    return () => end.abort()
  }, [of, login])

  const shown = seen.value
  if (shown === 'etcd') return <EtcdView />
  const offer = !mayAdminister.value
    ? undefined
    : (wanted: Change): void => {
        change.value = wanted
      }
  return (
    <>
      <div class="cluster-head">
        <h1>Cluster</h1>
        {shown !== undefined && <Summary report={shown.report} />}
        {shown !== undefined && offer !== undefined && (
          <button type="button" onClick={() => offer({ kind: 'add' })}>
            Add a member
          </button>
        )}
      </div>
      {problem.value !== '' && <Lost problem={problem.value} seen={shown} />}
      {shown === undefined && problem.value === '' && <p class="quiet">Loading…</p>}
      {shown !== undefined && (
        <>
          {problem.value === '' && <Findings report={shown.report} />}
          {problem.value === '' && <AttentionList areMembersWell={findings(shown.report).length === 0} />}
          <MemberTable report={shown.report} offer={offer} />
          <Charts report={shown.report} history={history} />
          {hasRole(BUILT_IN_ROLES.monitor) && <Clients />}
        </>
      )}
      {shown !== undefined && change.value !== undefined && (
        <ChangeDialog
          change={change.value}
          report={shown.report}
          onClose={() => {
            change.value = undefined
          }}
        />
      )}
    </>
  )
}

function Summary({ report }: { readonly report: ClusterReport }) {
  const { voters, needed } = quorum(report)
  const leader = report.members.find(({ id }) => id === report.leader)
  const who =
    leader === undefined
      ? 'No leader'
      : `Leader: ${nameOf(leader)}${report.leaderSinceMs === null ? '' : `, since ${moment(report.leaderSinceMs)}`}`
  const size =
    voters === 1 ? 'One member: add two more to tolerate a failure' : `${voters} voting members, quorum is ${needed}`
  return (
    <p class="quiet" data-testid="summary">
      {who}. {size}.
    </p>
  )
}

function Findings({ report }: { readonly report: ClusterReport }) {
  const found = findings(report)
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

/** The server of this page is gone: the others have the same page. */
function Lost({ problem, seen }: { readonly problem: string; readonly seen: Seen }) {
  if (seen === undefined || seen === 'etcd') return <Notice kind="bad">{problem}</Notice>
  const { report, atMs } = seen
  const others = report.members.flatMap((member) => {
    const url = member.clientURLs.find((one) => /^https?:/.test(one))
    return url === undefined || member.id === report.asked || member.answers === 'silent' ? [] : [{ member, url }]
  })
  return (
    <Notice kind="bad">
      {problem} The data below is from {moment(atMs)}.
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
