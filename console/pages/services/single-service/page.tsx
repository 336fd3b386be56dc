/**
 * The page of one service, `#/service/NAME`: its instances, its rollout and its configuration. The rollout has one card per cohort (the
 * instances that follow the same paths).
 */

import { useSignal } from '@preact/signals'
import { groupOfService } from '../../../../src/attention/groups.ts'
import { SERVICES_DIR } from '../../../../src/attention/losses.ts'
import { rolloutsOf } from '../../../../src/attention/since-good.ts'
import { cohortsInListing, ROLLOUTS_DIR, type Version } from '../../../../src/rollout/records.ts'
import { shortId } from '../../../../src/rollout/status.ts'
import { formatDateTime } from '../../../format.ts'
import { setting } from '../../../parts/hooks.ts'
import { useSubtree } from '../../../parts/use-poll.ts'
import { routeSegments } from '../../../state.ts'
import { AttentionEntry } from '../../cluster/attention.tsx'
import { RolloutCards } from '../../rollouts/cards.tsx'
import { useServices } from '../use-services.ts'
import { Configuration } from './configuration.tsx'
import { Instances } from './instances.tsx'

/** Further paths appear only as links in the rollout's card. */
const PATHS_SHOWN_MAX = 8

export function ServicePage() {
  const name = routeSegments.value.filter(Boolean).join('/')
  return name === '' ? <p>Choose a service on the page Services.</p> : <ServiceOverview key={name} name={name} />
}

function ServiceOverview({ name }: { readonly name: string }) {
  const { sync, entries } = useServices(SERVICES_DIR, name)
  const group = groupOfService(name)
  const service = entries.find((entry) => entry.name === name || (entry.isWorker && entry.name === group))
  const { value: node, problem: errorMessage } = useSubtree(`${ROLLOUTS_DIR}/${group}/`)
  const cohorts = cohortsInListing(node ?? {})
  const rollouts = rolloutsOf(cohorts)
  const statuses = rollouts.map(({ status }) => status)
  // A cohort's state outlives its copies by a week.
  const last = statuses.length > 0 ? undefined : cohorts.toSorted((a, b) => b.stateIndex - a.stateIndex)[0]?.state
  const followed = new Set(last?.paths ?? statuses.flatMap(({ paths }) => paths))
  const paths = [...followed].filter((path) => !`${path}/`.startsWith(`${SERVICES_DIR}/`))
  // The card of a stopped rollout says more than its item.
  const items = service?.items.filter(({ topic }) => topic === 'service' || statuses.every(({ failure }) => !failure))
  return (
    <>
      <h1 class="clipped service-name">Service {name}</h1>
      <section class="attention" aria-label="Needs attention">
        {items?.map((item) => (
          <AttentionEntry key={item.topic} item={item} />
        ))}
      </section>
      <Instances sync={sync} service={service} />
      <div class="service-parts">
        <section class="service-part" aria-label="Configuration">
          <h2>Configuration</h2>
          {statuses.some(({ phase }) => phase !== 'done') && (
            <p class="quiet">These are the values in the store. The rollout shows which copies run them.</p>
          )}
          {node === undefined && <p class="card quiet">{errorMessage ?? 'Loading…'}</p>}
          {followed.size > 0 && paths.length === 0 && <p class="card quiet">It follows only other services.</p>}
          {followed.size === 0 && (node ?? errorMessage) && <DefaultConfiguration name={name} />}
          {paths.slice(0, PATHS_SHOWN_MAX).map((path) => (
            <Configuration key={path} path={path} />
          ))}
        </section>
        <section class="service-part" aria-label="Rollout">
          <h2>Rollout</h2>
          {statuses.length === 0 && (
            <div class="card">
              <p class="quiet">{node ? `No copy runs in the group ${group}.` : (errorMessage ?? 'Loading…')}</p>
              {last && <LastVersion version={last.target} />}
            </div>
          )}
          <RolloutCards rollouts={rollouts} />
        </section>
      </div>
    </>
  )
}

/** Only a rollout group tells which keys a service reads. A guess is shown on request, so that it is not taken for a fact. */
function DefaultConfiguration({ name }: { readonly name: string }) {
  const isOpen = useSignal(false)
  return (
    <>
      <p class="quiet">
        The keys that it reads are not known.{' '}
        <button type="button" hidden={isOpen.value} onClick={setting(isOpen, true)}>
          Show or add settings at the default path
        </button>
      </p>
      {isOpen.value && <Configuration path={`/config/${name}`} />}
    </>
  )
}

function LastVersion({ version: { id, change } }: { readonly version: Version }) {
  return (
    <p>
      Its last version is <code>{shortId(id)}</code> {change?.note && <q>{change.note}</q>}
      {change?.author && ` by ${change.author}`}{' '}
      {change?.time && <time class="quiet">{formatDateTime(change.time)}</time>}
    </p>
  )
}
