/** The Services page, which shows the registered instances, their status, and recent registrations and deregistrations. */

import { useSignal } from '@preact/signals'
import { useEffect, useMemo } from 'preact/hooks'
import { Notice } from '../../parts/notice.tsx'
import { useWatchStatus } from '../../parts/stale.tsx'
import { multiColumnRowHeight, VirtualList } from '../../parts/virtual-list.tsx'
import { cluster, hrefOf, loginVersion, routeSegments } from '../../state.ts'
import { CopyableCommand } from './command.tsx'
import { InstanceDetail } from './detail.tsx'
import { LastHour } from './last-hour.tsx'
import { type ServiceListLine, serviceLinesOf } from './lines.ts'
import { INSTANCES_MAX, type InstanceView, isDown, type ServiceView } from './registry.ts'
import { RegistrySync } from './registry-sync.ts'
import { ServiceListRow, StatusCountTags } from './row.tsx'

/** The directory that `muster register` and the original registrator write to. */
const DEFAULT_DIRECTORY = ['services']
/** With at most this many instances, all services start expanded. */
const EXPANDED_INSTANCES_MAX = 100

export function ServicesPage() {
  const names = routeSegments.value.filter((name) => name !== '')
  // A route with a single empty segment means the root directory.
  const directory = routeSegments.value.length === 0 ? DEFAULT_DIRECTORY : names
  return <ServiceBrowser key={`${loginVersion.value} /${directory.join('/')}`} directory={directory} />
}

function ServiceBrowser({ directory }: { readonly directory: readonly string[] }) {
  const path = `/${directory.join('/')}`
  const sync = useMemo(() => new RegistrySync(cluster.value, path), [path])
  useEffect(() => () => sync.close(), [sync])
  useWatchStatus(sync.isConnected)
  const query = useSignal('')
  /** The services that the user has toggled from the default state. */
  const toggled = useSignal<ReadonlySet<string>>(new Set())
  const selected = useSignal<InstanceView | undefined>(undefined)
  const isLoaded = sync.version.value > 0
  const { services } = sync.registry
  const count = services.reduce((sum, { instances }) => sum + instances.length, 0)
  // Decided once after loading, so that the list does not expand or collapse by itself.
  const isExpandedByDefault = useMemo(() => count <= EXPANDED_INSTANCES_MAX, [isLoaded])
  const lines = serviceLinesOf(services, query.value, (name) => toggled.value.has(name) !== isExpandedByDefault)
  const current = selected.value && findInstance(services, selected.value)
  const firstServiceName = services[0]?.name
  useEffect(() => {
    if (firstServiceName !== undefined && selected.value === undefined) sync.focusService(firstServiceName)
  }, [sync, firstServiceName])

  const choose = (line: ServiceListLine): void => {
    const { service } = line
    sync.focusService(service.name)
    if (line.kind === 'instance') selected.value = line.instance
    else if (query.value === '') toggled.value = withToggled(toggled.value, service.name)
  }
  return (
    <>
      <div class="bar">
        <h1>Services</h1>
        <p class="sums grows">{isLoaded && count > 0 && <Totals services={services} />}</p>
      </div>
      <div class="bar">
        <label class="grows">
          Search
          <input
            type="search"
            placeholder="Name, address, tag or status"
            value={query.value}
            onInput={({ currentTarget }) => {
              query.value = currentTarget.value
            }}
          />
        </label>
        <DirectoryField path={path} />
      </div>
      <Notices sync={sync} />
      {isLoaded && services.length === 0 ? (
        <NoServicesNotice directory={directory} />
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
                      key={`${line.kind} ${name}\n${line.kind === 'instance' ? line.instance.id : ''}`}
                      line={line}
                      isSelected={line.kind === 'instance' && line.instance === current}
                      keysHref={hrefOf('keys', [...directory, ...name.split('/')])}
                      pageHref={path === '/services' ? hrefOf('service', name.split('/')) : undefined}
                      onSelect={choose}
                    />
                  )
                }}
              />
            )}
          </div>
          {selected.value === undefined ? (
            isLoaded && (
              <LastHour events={sync.registrations.lastHour} isTruncated={(sync.historyRange?.oldest ?? 1) > 1} />
            )
          ) : (
            <InstanceDetail
              key={`${selected.value.name}\n${selected.value.id}`}
              directory={directory}
              instance={current ?? selected.value}
              isRegistered={current !== undefined}
              onClose={() => {
                selected.value = undefined
              }}
            />
          )}
        </div>
      )}
    </>
  )
}

function Totals({ services }: { readonly services: readonly ServiceView[] }) {
  const counts = { passing: 0, warning: 0, critical: 0, draining: 0 }
  for (const service of services) {
    for (const status of ['passing', 'warning', 'critical', 'draining'] as const) {
      counts[status] += service.counts[status]
    }
  }
  const down = services.filter(isDown).length
  return (
    <>
      {services.length.toLocaleString('en')} {services.length === 1 ? 'service' : 'services'}{' '}
      {down > 0 && <span class="tag health bad">{down.toLocaleString('en')} down</span>}
      <span class="instances">Instances</span> <StatusCountTags counts={counts} />
    </>
  )
}

function Notices({ sync }: { readonly sync: RegistrySync }) {
  sync.version.value
  return (
    <>
      {sync.errorMessage.value !== '' && <Notice kind="bad">{sync.errorMessage.value}</Notice>}
      {sync.areRecordsDenied.value && (
        <Notice kind="warn">
          Your user can read addresses but not instance records, so status, tags and weights are missing.
        </Notice>
      )}
      {sync.registry.isFull && (
        <Notice kind="warn">
          There are more than {INSTANCES_MAX.toLocaleString('en')} instances, and the rest are not shown. Open a
          subdirectory.
        </Notice>
      )}
    </>
  )
}

function DirectoryField({ path }: { readonly path: string }) {
  const open = (event: SubmitEvent): void => {
    event.preventDefault()
    const input = String(new FormData(event.currentTarget as HTMLFormElement).get('directory'))
    const names = input.split('/').filter((name) => name !== '')
    location.hash = hrefOf('services', names.length === 0 ? [''] : names)
  }
  return (
    <form class="directory" onSubmit={open}>
      <label title="Press Enter to open it">
        Directory
        <input name="directory" defaultValue={path} />
      </label>
    </form>
  )
}

/** Shown when there are no services. It explains how to register one. */
function NoServicesNotice({ directory }: { readonly directory: readonly string[] }) {
  const path = `/${directory.join('/')}`
  const isDefaultPrefix = path === `/${DEFAULT_DIRECTORY.join('/')}`
  const isDefaultEndpoint = /^(127\.0\.0\.1|localhost):2379$/.test(location.host) || cluster.value.base !== '/'
  const words = [
    'muster',
    ...(isDefaultEndpoint ? [] : ['--endpoints', location.origin]),
    ...['register', 'web', '--port', '8080'],
    ...(isDefaultPrefix ? [] : ['--prefix', path]),
  ]
  return (
    <div class="card nobody">
      <h2>No services are registered below {path}</h2>
      <p>This command registers a service called web for as long as it runs:</p>
      <CopyableCommand words={words} />
      <p class="quiet">
        It appears here automatically. To see services under another prefix, enter it as the directory.
      </p>
    </div>
  )
}

function emptyText({ errorMessage, version }: RegistrySync): string {
  if (errorMessage.value !== '') return ''
  return version.value === 0 ? 'Loading…' : 'No service or instance matches.'
}

function findInstance(services: readonly ServiceView[], { name, id }: InstanceView): InstanceView | undefined {
  return services.find((service) => service.name === name)?.instances.find((instance) => instance.id === id)
}

function withToggled(names: ReadonlySet<string>, name: string): ReadonlySet<string> {
  const toggledNames = new Set(names)
  if (!toggledNames.delete(name)) toggledNames.add(name)
  return toggledNames
}
