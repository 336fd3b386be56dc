/** Lists the instances of one service, reusing the rows and the detail panel of the Services page. */
import { useSignal } from '@preact/signals'
import { metaDirectory, serviceDirectory } from '../../../../src/catalog/layouts/services.ts'
import { multiColumnRowHeight, VirtualList } from '../../../parts/virtual-list.tsx'
import { InstanceDetail } from '../detail.tsx'
import { childValuesOf, type InstanceView, ServiceRegistry } from '../registry.ts'
import { InstanceRow, StatusCountTags } from '../row.tsx'
import { useSubtree } from './use-subtree.ts'

const SERVICES = '/services'

export function Instances({ name }: { readonly name: string }) {
  const addresses = useSubtree(serviceDirectory(SERVICES, name))
  const records = useSubtree(metaDirectory(SERVICES, name))
  const selected = useSignal<InstanceView | undefined>(undefined)
  const isLoaded = [addresses, records].every(({ node, errorMessage }) => (node ?? errorMessage) !== undefined)
  const registry = new ServiceRegistry(SERVICES)
  if (isLoaded && addresses.node !== undefined) {
    const keys = {
      addresses: childValuesOf(addresses.node),
      records: records.node ? childValuesOf(records.node) : new Map(),
    }
    registry.load(new Map([[name, keys]]))
  }
  const [service] = registry.services
  const instances = service?.instances ?? []
  const current = instances.find(({ id }) => id === selected.value?.id)
  const errorMessage = addresses.errorMessage ?? records.errorMessage
  const choose = (instance?: InstanceView) => () => {
    selected.value = instance
  }
  return (
    <section class="service-part" aria-label="Instances">
      <div class="sums">
        <h2>Instances</h2>
        {service !== undefined && <StatusCountTags counts={service.counts} />}
      </div>
      {(errorMessage !== undefined || instances.length === 0) && (
        <p class="card quiet">{errorMessage ?? (isLoaded ? 'No instances are registered.' : 'Loading…')}</p>
      )}
      {instances.length > 0 && (
        <div class="split">
          <div class="list">
            <VirtualList
              count={instances.length}
              rowHeight={multiColumnRowHeight()}
              label="Instances"
              renderRow={(at) => {
                const one = instances[at] as InstanceView
                return <InstanceRow key={one.id} instance={one} isSelected={one === current} onSelect={choose(one)} />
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
