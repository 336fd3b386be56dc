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
import { cluster, hrefOf, loginVersion, routeSegments } from '../../state.ts'
import { RolloutCards } from './cards.tsx'
import { conditionOf } from './group.tsx'

export function RolloutsPage() {
  const [group = ''] = routeSegments.value
  return <RolloutList key={group} group={group} />
}

/** @param group Empty for all groups. */
function RolloutList({ group }: { readonly group: string }) {
  const query = useSignal('')
  const rollouts = useSignal<readonly Rollout[] | undefined>(undefined)
  const errorMessage = useSignal('')
  const currentCluster = cluster.value
  const directory = group === '' ? `${ROLLOUTS_DIR}/` : `${ROLLOUTS_DIR}/${group}/`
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
  const all = rollouts.value ?? []
  const shown = all.filter((rollout) => matches(rollout, query.value))
  return (
    <>
      <h1>Rollouts</h1>
      <label>
        Search
        <input
          type="search"
          placeholder="Group, path, copy, state or reason"
          value={query.value}
          onInput={({ currentTarget }) => {
            query.value = currentTarget.value
          }}
        />
      </label>
      <ReadablePaths page="rollouts" paths={readableGroups.value} />
      {errorMessage.value !== '' && (group !== '' || readableGroups.value.length === 0) && (
        <Notice kind="bad">{errorMessage.value}</Notice>
      )}
      {rollouts.value?.length === 0 && group !== '' && (
        <Notice kind="warn">
          No copy runs in the group <bdi>{group}</bdi>. Check the name, or{' '}
          <a href={hrefOf('rollouts')}>see all groups</a>.
        </Notice>
      )}
      {rollouts.value?.length === 0 && group === '' && (
        <section class="card rollout">
          <p>No copy runs in a group. Copies that do take each change in turns, and a bad change stops at the first.</p>
          <code>muster env /app --group web -- ./web</code>
        </section>
      )}
      {all.length > 0 && shown.length === 0 && <p class="quiet">No rollout matches.</p>}
      <RolloutCards rollouts={shown} />
    </>
  )
}

function matches({ status }: Rollout, query: string): boolean {
  const { group, paths, failure, warning, copies } = status
  const ofCopies = copies.flatMap(({ name, state, reason }) => [name, state, reason])
  const text = [group, ...paths, conditionOf(status), failure?.copy, failure?.reason, warning, ...ofCopies]
    .join(' ')
    .toLowerCase()
  return query
    .toLowerCase()
    .split(' ')
    .every((word) => text.includes(word))
}
