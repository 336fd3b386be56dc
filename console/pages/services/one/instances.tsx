/** Lists the instances of one service, reusing the rows and the detail panel of the Services page. */
import { useSignal } from '@preact/signals'
import { metaDirectory, serviceDirectory } from '../../../../src/catalog/layouts/services.ts'
import { VirtualList, wideRowHeight } from '../../../parts/virtual-list.tsx'
import { InstanceDetail } from '../detail.tsx'
import { type InstanceView, ServiceRegistry, valuesOf } from '../registry.ts'
import { CountTags, InstanceRow } from '../row.tsx'
import { useSubtree } from './use-subtree.ts'

const SERVICES = '/services'

export function Instances({ name }: { readonly name: string }) {
  const addresses = useSubtree(serviceDirectory(SERVICES, name))
  const records = useSubtree(metaDirectory(SERVICES, name))
  const selected = useSignal<InstanceView | undefined>(undefined)
  const isLoaded = [addresses, records].every(({ node, problem }) => (node ?? problem) !== undefined)
  const registry = new ServiceRegistry(SERVICES)
  if (isLoaded && addresses.node !== undefined) {
    const keys = { addresses: valuesOf(addresses.node), records: records.node ? valuesOf(records.node) : new Map() }
    registry.load(new Map([[name, keys]]))
  }
  const [service] = registry.services
  const instances = service?.instances ?? []
  const current = instances.find(({ id }) => id === selected.value?.id)
  const problem = addresses.problem ?? records.problem
  const choose = (instance?: InstanceView) => () => {
    selected.value = instance
  }
  return (
    <section class="service-part" aria-label="Instances">
      <div class="sums">
        <h2>Instances</h2>
        {service !== undefined && <CountTags counts={service.counts} />}
      </div>
      {(problem !== undefined || instances.length === 0) && (
        <p class="card quiet">{problem ?? (isLoaded ? 'No instances are registered.' : 'Loading…')}</p>
      )}
      {instances.length > 0 && (
        <div class="split">
          <div class="list">
            <VirtualList
              count={instances.length}
              height={wideRowHeight()}
              label="Instances"
              row={(at) => {
                const one = instances[at] as InstanceView
                return <InstanceRow key={one.id} instance={one} isChosen={one === current} onChoose={choose(one)} />
              }}
            />
          </div>
          {selected.value !== undefined && (
            <InstanceDetail
              key={selected.value.id}
              directory={['services']}
              instance={current ?? selected.value}
              isRegistered={current !== undefined}
              onClose={choose()}
            />
          )}
        </div>
      )}
    </section>
  )
}
