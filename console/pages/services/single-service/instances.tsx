/** Lists the instances of one service, reusing the rows and the detail panel of the Services page. */

import { useSignal } from '@preact/signals'
import { setting } from '../../../parts/hooks.ts'
import { multiColumnRowHeight, VirtualList } from '../../../parts/virtual-list.tsx'
import { InstanceDetail } from '../detail.tsx'
import { noInstancesText, RECORDS_DENIED_TEXT } from '../lines.ts'
import type { InstanceView } from '../registry.ts'
import type { RegistrySync } from '../registry-sync.ts'
import { InstanceRow, ServiceTags } from '../row.tsx'
import type { ServiceEntry } from '../use-services.ts'

export function Instances({
  sync,
  service,
}: {
  readonly sync: RegistrySync
  readonly service: ServiceEntry | undefined
}) {
  sync.version.value
  const selected = useSignal<InstanceView | undefined>(undefined)
  const instances = service?.instances ?? []
  const current = instances.find(({ id }) => id === selected.value?.id)
  const errorMessage = sync.errorMessage.value || (sync.loaded?.hidden.isDenied && RECORDS_DENIED_TEXT)
  return (
    <section class="service-part" aria-label="Instances">
      <div class="sums">
        <h2>Instances</h2>
        {service !== undefined && <ServiceTags service={service} />}
      </div>
      {(errorMessage || instances.length === 0) && (
        <p class="card quiet">{errorMessage || (sync.loaded ? noInstancesText(service) : 'Loading…')}</p>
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
                return (
                  <InstanceRow
                    key={one.id}
                    instance={one}
                    isSelected={one === current}
                    onSelect={setting(selected, one)}
                  />
                )
              }}
            />
          </div>
          {selected.value !== undefined && (
            <InstanceDetail
              key={selected.value.id}
              sync={sync}
              selected={selected.value}
              current={current}
              onClose={setting(selected, undefined)}
            />
          )}
        </div>
      )}
    </section>
  )
}
