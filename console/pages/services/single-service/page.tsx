/**
 * The page of one service, `#/service/NAME`: its instances, its rollout and its configuration. The rollout has one card per cohort (the
 * instances that follow the same paths).
 */

import { rolloutsOf } from '../../../../src/attention/since-good.ts'
import { cohortsInListing, ROLLOUTS_DIR } from '../../../../src/rollout/records.ts'
import { routeSegments } from '../../../state.ts'
import { RolloutCards } from '../../rollouts/cards.tsx'
import { Configuration } from './configuration.tsx'
import { Instances } from './instances.tsx'
import { useSubtree } from './use-subtree.ts'

/** Further paths appear only as links in the rollout's card. */
const PATHS_SHOWN_MAX = 8

export function ServicePage() {
  const name = routeSegments.value.filter(Boolean).join('/')
  return name === '' ? <p>Choose a service on the page Services.</p> : <ServiceOverview key={name} name={name} />
}

function ServiceOverview({ name }: { readonly name: string }) {
  // Assume the defaults of `muster run`, because an instance's record names neither its group nor its configuration.
  const group = name.replaceAll('/', '.')
  const { node, errorMessage } = useSubtree(`${ROLLOUTS_DIR}/${group}/`)
  const rollouts = rolloutsOf(cohortsInListing(node ?? {}))
  const statuses = rollouts.map(({ status }) => status)
  const followedPaths = statuses.flatMap(({ paths }) => paths).filter((path) => !`${path}/`.startsWith('/services/'))
  const paths = followedPaths.length > 0 ? [...new Set(followedPaths)] : [`/config/${name}`]
  return (
    <>
      <h1 class="clipped service-name">Service {name}</h1>
      <Instances name={name} />
      <div class="service-parts">
        <section class="service-part" aria-label="Configuration">
          <h2>Configuration</h2>
          {statuses.some(({ phase }) => phase !== 'done') && (
            <p class="quiet">These are the values in the store. The rollout shows which copies run them.</p>
          )}
          {paths.slice(0, PATHS_SHOWN_MAX).map((path) => (
            <Configuration key={path} path={path} />
          ))}
        </section>
        <section class="service-part" aria-label="Rollout">
          <h2>Rollout</h2>
          {statuses.length === 0 && (
            <p class="card quiet">{node ? `No copy runs in the group ${group}.` : (errorMessage ?? 'Loading…')}</p>
          )}
          <RolloutCards rollouts={rollouts} />
        </section>
      </div>
    </>
  )
}
