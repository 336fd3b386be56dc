/** The page Rollouts: which copy runs which version of its configuration. `#/rollouts/NAME` needs rights on that group alone. */

import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import { cohortsInListing, ROLLOUTS_DIR } from '../../../src/rollout/records.ts'
import { type RolloutStatus, statusesOf } from '../../../src/rollout/status.ts'
import { ApiError } from '../../api/http.ts'
import { getKey } from '../../api/keys.ts'
import { messageOf } from '../../api/messages.ts'
import { whileLookedAt } from '../../api/polling.ts'
import { readableGroups } from '../../me.ts'
import { Notice } from '../../parts/notice.tsx'
import { Readable } from '../../parts/readable.tsx'
import { cluster, logins, rest } from '../../state.ts'
import { GroupCard } from './group.tsx'

export function RolloutsPage() {
  const statuses = useSignal<readonly RolloutStatus[] | undefined>(undefined)
  const problem = useSignal('')
  const of = cluster.value
  const directory = [ROLLOUTS_DIR, ...rest.value.slice(0, 1).filter(Boolean), ''].join('/')
  useEffect(() => {
    const end = new AbortController()
    void whileLookedAt(end.signal, async () => {
      try {
        const { node } = await getKey(of, directory, { recursive: 'true', sorted: 'true' }, end.signal)
        statuses.value = statusesOf(cohortsInListing(node))
        problem.value = ''
      } catch (error) {
        if (end.signal.aborted) return
        const status = error instanceof ApiError ? error.status : 0
        if (status === 404) statuses.value = []
        problem.value =
          status === 404 ? '' : status === 401 ? `This page needs the right to read ${directory}*.` : messageOf(error)
        // Asking on would offer a login again and again.
        if (status === 401) end.abort()
      }
    })
    return () => end.abort()
  }, [of, directory, logins.value])
  return (
    <>
      <h1>Rollouts</h1>
      <Readable page="rollouts" paths={readableGroups.value} />
      {problem.value !== '' && (rest.value[0] || readableGroups.value.length === 0) && (
        <Notice kind="bad">{problem.value}</Notice>
      )}
      {statuses.value?.length === 0 && (
        <section class="card rollout">
          <p>No copy runs in a group. Copies that do take each change in turns, and a bad change stops at the first.</p>
          <code>muster env /app --group web -- ./web</code>
        </section>
      )}
      {statuses.value?.map((status) => (
        <GroupCard key={`${status.group} ${status.paths}`} status={status} />
      ))}
    </>
  )
}
