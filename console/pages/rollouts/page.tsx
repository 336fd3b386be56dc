/**
 * The Rollouts page, which shows the configuration version that each instance runs. The instances of a group that follow the same paths
 * form a cohort, and each cohort has its own card. `#/rollouts/NAME` needs read permission for that group only.
 */

import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import { type Rollout, rolloutsOf } from '../../../src/attention/since-good.ts'
import { cohortsInListing, ROLLOUTS_DIR } from '../../../src/rollout/records.ts'
import { HttpApiError } from '../../api/http.ts'
import { getKey } from '../../api/keys.ts'
import { describeError } from '../../api/messages.ts'
import { pollWhileVisible } from '../../api/polling.ts'
import { Notice } from '../../parts/notice.tsx'
import { ReadablePaths } from '../../parts/readable-paths.tsx'
import { readableGroups } from '../../permissions.ts'
import { cluster, loginVersion, routeSegments } from '../../state.ts'
import { RolloutCards } from './cards.tsx'

export function RolloutsPage() {
  const rollouts = useSignal<readonly Rollout[] | undefined>(undefined)
  const errorMessage = useSignal('')
  const currentCluster = cluster.value
  const directory = [ROLLOUTS_DIR, ...routeSegments.value.slice(0, 1).filter(Boolean), ''].join('/')
  useEffect(() => {
    const abortController = new AbortController()
    void pollWhileVisible(abortController.signal, async () => {
      try {
        const { node } = await getKey(
          currentCluster,
          directory,
          { recursive: 'true', sorted: 'true' },
          abortController.signal,
        )
        rollouts.value = rolloutsOf(cohortsInListing(node))
        errorMessage.value = ''
      } catch (error) {
        if (abortController.signal.aborted) return
        const status = error instanceof HttpApiError ? error.status : 0
        if (status === 404) rollouts.value = []
        errorMessage.value =
          status === 404
            ? ''
            : status === 401
              ? `This page needs the right to read ${directory}*.`
              : describeError(error)
        // Stop polling, because each further request would prompt for a login again.
        if (status === 401) abortController.abort()
      }
    })
    return () => abortController.abort()
  }, [currentCluster, directory, loginVersion.value])
  return (
    <>
      <h1>Rollouts</h1>
      <ReadablePaths page="rollouts" paths={readableGroups.value} />
      {errorMessage.value !== '' && (routeSegments.value[0] || readableGroups.value.length === 0) && (
        <Notice kind="bad">{errorMessage.value}</Notice>
      )}
      {rollouts.value?.length === 0 && (
        <section class="card rollout">
          <p>No copy runs in a group. Copies that do take each change in turns, and a bad change stops at the first.</p>
          <code>muster env /app --group web -- ./web</code>
        </section>
      )}
      <RolloutCards rollouts={rollouts.value ?? []} />
    </>
  )
}
