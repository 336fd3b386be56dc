/** The instances of one service, with the rows and the details of the page Services. */
import { useSignal } from '@preact/signals'
import { metaDirectory, serviceDirectory } from '../../../../src/catalog/layouts/services.ts'
import { Rows, wideRowHeight } from '../../../parts/rows.tsx'
import { Detail } from '../detail.tsx'
import { type Instance, Registry, valuesOf } from '../registry.ts'
import { CountTags, InstanceRow } from '../row.tsx'
import { useSubtree } from './reading.ts'

const SERVICES = '/services'

export function Instances({ name }: { readonly name: string }) {
  const addresses = useSubtree(serviceDirectory(SERVICES, name))
  const records = useSubtree(metaDirectory(SERVICES, name))
  const chosen = useSignal<Instance | undefined>(undefined)
  const isRead = [addresses, records].every(({ node, problem }) => (node ?? problem) !== undefined)
  const registry = new Registry(SERVICES)
  if (isRead && addresses.node !== undefined) {
    const keys = { addresses: valuesOf(addresses.node), records: records.node ? valuesOf(records.node) : new Map() }
    registry.load(new Map([[name, keys]]))
  }
  const [service] = registry.services
  const instances = service?.instances ?? []
  const present = instances.find(({ id }) => id === chosen.value?.id)
  const problem = addresses.problem ?? records.problem
  const choose = (instance?: Instance) => () => {
    chosen.value = instance
  }
  return (
    <section class="service-part" aria-label="Instances">
      <div class="sums">
        <h2>Instances</h2>
        {service !== undefined && <CountTags counts={service.counts} />}
      </div>
      {(problem !== undefined || instances.length === 0) && (
        <p class="card quiet">{problem ?? (isRead ? 'No instances are registered.' : 'Loading…')}</p>
      )}
      {instances.length > 0 && (
        <div class="split">
          <div class="list">
            <Rows
              count={instances.length}
              height={wideRowHeight()}
              label="Instances"
              row={(at) => {
                const one = instances[at] as Instance
                return <InstanceRow key={one.id} instance={one} isChosen={one === present} onChoose={choose(one)} />
              }}
            />
          </div>
          {chosen.value !== undefined && (
            <Detail
              key={chosen.value.id}
              directory={['services']}
              instance={present ?? chosen.value}
              isThere={present !== undefined}
              onClose={choose()}
            />
          )}
        </div>
      )}
    </section>
  )
}
