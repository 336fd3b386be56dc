/** The page for a server that is no muster: what every etcd v2 tells. */

import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import { type EtcdReport, getEtcd } from '../../api/cluster.ts'
import { whileLookedAt } from '../../api/polling.ts'
import { milliseconds, moment, UNKNOWN, whole } from '../../format.ts'
import { Notice } from '../../parts/notice.tsx'
import { isStale } from '../../parts/stale.tsx'
import { cluster, logins } from '../../state.ts'

export function EtcdView() {
  const report = useSignal<EtcdReport | undefined>(undefined)
  const problem = useSignal('')
  const of = cluster.value
  const login = logins.value
  useEffect(() => {
    const end = new AbortController()
    void whileLookedAt(end.signal, async () => {
      try {
        report.value = await getEtcd(of, end.signal)
        problem.value = ''
      } catch (error) {
        if (!end.signal.aborted) problem.value = error instanceof Error ? error.message : String(error)
      }
    })
    return () => end.abort()
  }, [of, login])
  const shown = report.value
  return (
    <>
      <div class="cluster-head">
        <h1>Cluster</h1>
        {shown !== undefined && (
          <p class="quiet">This server is etcd {shown.version}. It reports fewer metrics than muster.</p>
        )}
      </div>
      {problem.value !== '' && <Notice kind="bad">{problem.value}</Notice>}
      {shown !== undefined && shown.self.leaderInfo.leader === '' && (
        <Notice kind="bad">There is no leader, so writes fail. Check that a majority of the members is running.</Notice>
      )}
      {shown !== undefined && shown.self.leaderInfo.leader !== '' && problem.value === '' && !isStale.value && (
        <Notice kind="good">
          <strong>Healthy.</strong> This server has a leader and reaches a majority.
        </Notice>
      )}
      {shown !== undefined && <Members report={shown} />}
    </>
  )
}

function Members({ report }: { readonly report: EtcdReport }) {
  const { members, self, followers } = report
  const { leader } = self.leaderInfo
  // Only the leader knows how the others are.
  const isLeader = Object.keys(followers).length > 0
  return (
    <section class="card members" aria-label="Members">
      <table>
        <thead>
          <tr>
            <th class="who-is">Member</th>
            <th>Role</th>
            <th class="number">Started</th>
            {isLeader && <th class="number">Latency</th>}
            {isLeader && <th class="number">Failures</th>}
          </tr>
        </thead>
        <tbody>
          {members.map(({ id, name, clientURLs, peerURLs }) => {
            const follower = followers[id]
            return (
              <tr key={id}>
                <th scope="row" class="who-is">
                  <span class="name">{name === '' ? id : name}</span>
                  {id === self.id && members.length > 1 && <span class="tag">this server</span>}
                  <small>{(clientURLs.length > 0 ? clientURLs : peerURLs).join(', ')}</small>
                  <small>
                    <code>{id}</code>
                  </small>
                </th>
                <td class="role">
                  <Role isLeader={id === leader} hasStarted={name !== ''} />
                </td>
                <td class="number" data-title="Started">
                  {id === self.id ? moment(Date.parse(self.startTime)) : UNKNOWN}
                </td>
                {isLeader && (
                  <td class="number" data-title="Latency">
                    {milliseconds(follower && follower.latency.current * 1000)}
                  </td>
                )}
                {isLeader && (
                  <td class="number" data-title="Failures">
                    {whole(follower?.counts.fail)}
                  </td>
                )}
              </tr>
            )
          })}
        </tbody>
      </table>
    </section>
  )
}

function Role({ isLeader, hasStarted }: { readonly isLeader: boolean; readonly hasStarted: boolean }) {
  if (isLeader) return <span class="tag good">leader</span>
  return hasStarted ? <span class="tag">follower</span> : <span class="tag look">not started</span>
}
