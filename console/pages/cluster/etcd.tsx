/** The Cluster page for a server that is not muster. It shows the status that any etcd v2 server provides. */

import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import { type EtcdReport, getEtcdReport } from '../../api/cluster.ts'
import { pollWhileVisible } from '../../api/polling.ts'
import { formatDateTime, formatInteger, formatMs, UNKNOWN_TEXT } from '../../format.ts'
import { Notice } from '../../parts/notice.tsx'
import { isStale } from '../../parts/stale.tsx'
import { cluster, loginVersion } from '../../state.ts'

export function EtcdView() {
  const report = useSignal<EtcdReport | undefined>(undefined)
  const errorMessage = useSignal('')
  const currentCluster = cluster.value
  const currentLoginVersion = loginVersion.value
  useEffect(() => {
    const abortController = new AbortController()
    void pollWhileVisible(abortController.signal, async () => {
      try {
        report.value = await getEtcdReport(currentCluster, abortController.signal)
        errorMessage.value = ''
      } catch (error) {
        if (!abortController.signal.aborted) errorMessage.value = error instanceof Error ? error.message : String(error)
      }
    })
    return () => abortController.abort()
  }, [currentCluster, currentLoginVersion])
  const current = report.value
  return (
    <>
      <div class="cluster-head">
        <h1>Cluster</h1>
        {current !== undefined && (
          <p class="quiet">This server is etcd {current.version}. It reports fewer metrics than muster.</p>
        )}
      </div>
      {errorMessage.value !== '' && <Notice kind="bad">{errorMessage.value}</Notice>}
      {current !== undefined && current.self.leaderInfo.leader === '' && (
        <Notice kind="bad">There is no leader, so writes fail. Check that a majority of the members is running.</Notice>
      )}
      {current !== undefined &&
        current.self.leaderInfo.leader !== '' &&
        errorMessage.value === '' &&
        !isStale.value && (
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
  const { leader } = self.leaderInfo
  // Only the leader has follower statistics.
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
                  <RoleTag isLeader={id === leader} hasStarted={name !== ''} />
                </td>
                <td class="number" data-title="Started">
                  {id === self.id ? formatDateTime(Date.parse(self.startTime)) : UNKNOWN_TEXT}
                </td>
                {isLeader && (
                  <td class="number" data-title="Latency">
                    {formatMs(follower && follower.latency.current * 1000)}
                  </td>
                )}
                {isLeader && (
                  <td class="number" data-title="Failures">
                    {formatInteger(follower?.counts.fail)}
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

function RoleTag({ isLeader, hasStarted }: { readonly isLeader: boolean; readonly hasStarted: boolean }) {
  if (isLeader) return <span class="tag good">leader</span>
  return hasStarted ? <span class="tag">follower</span> : <span class="tag warn">not started</span>
}
