/**
 * The Rollouts page, which shows the configuration version that each instance runs. The instances of a group that follow the same paths
 * form a cohort, and each cohort has its own card. `#/rollouts/NAME` needs read permission for that group only.
 */

import { useSignal } from '@preact/signals'
import { useMemo } from 'preact/hooks'
import { type Rollout, rolloutsOf } from '../../../src/attention/since-good.ts'
import { cohortsInListing, ROLLOUTS_DIR } from '../../../src/rollout/records.ts'
import { conditionOf } from '../../../src/rollout/status.ts'
import { boundTo } from '../../parts/hooks.ts'
import { Notice } from '../../parts/notice.tsx'
import { ReadablePaths } from '../../parts/readable-paths.tsx'
import { useSubtree } from '../../parts/use-poll.ts'
import { readableGroups } from '../../permissions.ts'
import { hrefOf, routeSegments } from '../../state.ts'
import { RolloutCards } from './cards.tsx'

export function RolloutsPage() {
  const [group = ''] = routeSegments.value
  return <RolloutList key={group} group={group} />
}

/** @param group Empty for all groups. */
function RolloutList({ group }: { readonly group: string }) {
  const query = useSignal('')
  const {
    value: node,
    problem,
    isDenied,
  } = useSubtree(group === '' ? `${ROLLOUTS_DIR}/` : `${ROLLOUTS_DIR}/${group}/`, false)
  const all = useMemo(() => rolloutsOf(cohortsInListing(node ?? {})), [node])
  const isEmpty = node !== undefined && all.length === 0
  const shown = all.filter((rollout) => matches(rollout, query.value))
  return (
    <>
      <h1>Rollouts</h1>
      <label>
        Search
        <input type="search" placeholder="Group, path, copy, state or reason" {...boundTo(query)} />
      </label>
      <ReadablePaths page="rollouts" paths={readableGroups.value} />
      {problem !== undefined && (!isDenied || group !== '' || readableGroups.value.length === 0) && (
        <Notice kind="bad">{problem}</Notice>
      )}
      {isEmpty && group !== '' && (
        <Notice kind="warn">
          No copy runs in the group <bdi>{group}</bdi>. Check the name, or{' '}
          <a href={hrefOf('rollouts')}>see all groups</a>.
        </Notice>
      )}
      {isEmpty && group === '' && (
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
