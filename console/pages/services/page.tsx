/** The Services page, which shows the registered instances, their status, and recent registrations and deregistrations. */

import { useSignal } from '@preact/signals'
import { useMemo } from 'preact/hooks'
import { SERVICES_DIR } from '../../../src/attention/losses.ts'
import { formatInteger } from '../../format.ts'
import { CommandBox } from '../../parts/command.tsx'
import { DirectoryField } from '../../parts/directory-field.tsx'
import { setting, toggled } from '../../parts/hooks.ts'
import { Notice } from '../../parts/notice.tsx'
import { multiColumnRowHeight, VirtualList } from '../../parts/virtual-list.tsx'
import { cluster, hrefOf, routeSegments } from '../../state.ts'
import { pathOf, segmentsOf } from '../keys/paths.ts'
import { InstanceDetail } from './detail.tsx'
import { LastHour } from './last-hour.tsx'
import { RECORDS_DENIED_TEXT, type ServiceListLine, serviceLinesOf } from './lines.ts'
import { INSTANCES_MAX, type InstanceView, STATES_WORST_FIRST } from './registry.ts'
import type { RegistrySync } from './registry-sync.ts'
import { ServiceListRow, StateCountTags } from './row.tsx'
import { type ServiceEntry, useServices } from './use-services.ts'

/** With at most this many instances, all services start expanded. */
const EXPANDED_INSTANCES_MAX = 100

export function ServicesPage() {
  // A route with a single empty segment means the root directory.
  const path = routeSegments.value.length === 0 ? SERVICES_DIR : pathOf(routeSegments.value.filter(Boolean))
  return <ServiceBrowser key={path} path={path} />
}

function ServiceBrowser({ path }: { readonly path: string }) {
  const { sync, entries: services, unchecked } = useServices(path)
  const { loaded } = sync
  // The search is kept in the browser's history entry, so that Back and a reload find it.
  const query = useSignal(String(history.state?.query ?? ''))
  /** The services that the user has toggled from the default state. */
  const flipped = useSignal<ReadonlySet<string>>(new Set())
  const selected = useSignal<InstanceView | undefined>(undefined)
  const isLoaded = loaded !== undefined
  const count = services.reduce((sum, { instances }) => sum + instances.length, 0)
  // Decided once after loading, so that the list does not expand or collapse by itself.
  const isExpandedByDefault = useMemo(() => count <= EXPANDED_INSTANCES_MAX, [isLoaded])
  const lines = serviceLinesOf(services, query.value, (name) => flipped.value.has(name) !== isExpandedByDefault)
  const current = selected.value && findInstance(services, selected.value)

  const choose = (line: ServiceListLine): void => {
    const { service } = line
    if (line.kind === 'instance') selected.value = line.instance
    else if (query.value === '') flipped.value = toggled(flipped.value, service.name)
  }
  return (
    <>
      <div class="bar">
        <h1>Services</h1>
        <p class="sums grows">{services.length > 0 && <Totals services={services} />}</p>
      </div>
      <div class="bar">
        <label class="grows">
          Search
          <input
            type="search"
            placeholder="Name, address, tag, status or reason"
            value={query.value}
            onInput={({ currentTarget }) => {
              query.value = currentTarget.value
              history.replaceState({ query: query.value }, '')
            }}
          />
        </label>
        <DirectoryField path={path} class="directory" title="Press Enter to open it" />
      </div>
      <Notices sync={sync} />
      {unchecked.length > 0 && <p class="quiet unchecked">Not checked: {unchecked.join('; ')}.</p>}
      {isLoaded && services.length === 0 ? (
        <NoServicesNotice path={path} />
      ) : (
        <div class="split">
          <div class="list">
            {lines.length === 0 ? (
              <p class="quiet">{emptyText(sync)}</p>
            ) : (
              <VirtualList
                count={lines.length}
                rowHeight={multiColumnRowHeight()}
                label="Services"
                renderRow={(at) => {
                  const line = lines[at] as ServiceListLine
                  const { name } = line.service
                  return (
                    <ServiceListRow
                      key={`${line.kind} ${name}\n${line.kind === 'instance' ? line.instance.id : line.kind === 'note' && line.text}`}
                      line={line}
                      isSelected={line.kind === 'instance' && line.instance === current}
                      keysHref={hrefOf('keys', segmentsOf(`${path}/${name}`))}
                      pageHref={path === SERVICES_DIR ? hrefOf('service', name.split('/')) : undefined}
                      onSelect={choose}
                    />
                  )
                }}
              />
            )}
          </div>
          {selected.value === undefined ? (
            loaded && <LastHour events={loaded.registrations.lastHour} isTruncated={loaded.isHistoryTruncated} />
          ) : (
            <InstanceDetail
              key={`${selected.value.name}\n${selected.value.id}`}
              sync={sync}
              selected={selected.value}
              current={current}
              onClose={setting(selected, undefined)}
            />
          )}
        </div>
      )}
    </>
  )
}

function Totals({ services }: { readonly services: readonly ServiceEntry[] }) {
  const sumOf = (state: InstanceView['state']): number =>
    services.reduce((sum, { counts }) => sum + (counts[state] ?? 0), 0)
  const critical = services.flatMap(({ items }) => items).filter(({ severity }) => severity === 'critical')
  return (
    <>
      {formatInteger(services.length)} {services.length === 1 ? 'service' : 'services'}{' '}
      {[...Map.groupBy(critical, ({ label }) => label)].map(([label, { length }]) => (
        <span key={label} class="tag health bad">
          {formatInteger(length)} {label}
        </span>
      ))}
      {services.some(({ instances }) => instances.length > 0) && <span class="instances">Instances</span>}{' '}
      <StateCountTags counts={Object.fromEntries(STATES_WORST_FIRST.map((state) => [state, sumOf(state)]))} />
    </>
  )
}

function Notices({ sync }: { readonly sync: RegistrySync }) {
  sync.version.value
  return (
    <>
      {sync.errorMessage.value !== '' && <Notice kind="bad">{sync.errorMessage.value}</Notice>}
      {sync.loaded?.hidden.isDenied && <Notice kind="warn">{RECORDS_DENIED_TEXT} </Notice>}
      {sync.loaded?.registry.isFull && (
        <Notice kind="warn">
          There are more than {INSTANCES_MAX.toLocaleString('en')} instances, and the rest are not shown. Open a
          subdirectory.
        </Notice>
      )}
    </>
  )
}

/** Shown when there are no services. It explains how to register one. */
function NoServicesNotice({ path }: { readonly path: string }) {
  const isDefaultEndpoint = /^(127\.0\.0\.1|localhost):2379$/.test(location.host) || cluster.value.base !== '/'
  const words = [
    'muster',
    ...(isDefaultEndpoint ? [] : ['--endpoints', location.origin]),
    ...['register', 'web', '--port', '8080'],
    ...(path === SERVICES_DIR ? [] : ['--prefix', path]),
  ]
  return (
    <div class="card nobody">
      <h2>No services are registered below {path}</h2>
      <p>This command registers a service called web for as long as it runs:</p>
      <CommandBox lines={[words]} />
      <p class="quiet">
        It appears here automatically. To see services under another prefix, enter it as the directory.
      </p>
    </div>
  )
}

function emptyText({ errorMessage, loaded }: RegistrySync): string {
  if (errorMessage.value !== '') return ''
  return loaded === undefined ? 'Loading…' : 'No service or instance matches.'
}

function findInstance(services: readonly ServiceEntry[], { name, id }: InstanceView): InstanceView | undefined {
  return services.find((service) => service.name === name)?.instances.find((instance) => instance.id === id)
}
